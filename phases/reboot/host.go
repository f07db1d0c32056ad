package reboot

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"clusterctl/phases/health"
	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

//go:embed host.sh
var script string

const (
	codeRefused = 75 // host.sh: systemd refused the reboot
	// orderTimeout ends the wait for a reply from a host that went down before it sent one.
	orderTimeout = 30 * time.Second
)

// call runs a function of host.sh and returns its output.
func (r *Rollout) call(ctx context.Context, name, stdin string, args ...string) (string, error) {
	h, err := r.Env.Hosts.Get(name)
	if err != nil {
		return "", err
	}
	out, err := h.Run(ctx, host.Cmd{Args: append([]string{"sh", "-c", script, "clusterctl-reboot"}, args...), Stdin: strings.NewReader(stdin), Root: true})
	return strings.TrimSpace(string(out.Stdout)), err
}

func (r *Rollout) runCommand(ctx context.Context, name string) error {
	_, err := r.call(ctx, name, r.Command, "run", strconv.Itoa(len(r.Command)))
	if exit, ok := errors.AsType[*host.ExitError](err); ok {
		return commandError(exit)
	}
	return err
}

// commandError omits the exit code, which is that of systemd-run and not of the user's command.
func commandError(exit *host.ExitError) error {
	return remedy.With(fmt.Errorf("the --run command failed: %s", cmp.Or(exit.Said(), "it printed nothing")),
		"fix the cause and run the same reboot command again to resume")
}

// order tells a host to end a boot. A broken connection is expected, and the wait for the next boot decides.
func (r *Rollout) order(ctx context.Context, name, boot string) error {
	ctx, cancel := timescale.WithTimeout(ctx, orderTimeout)
	defer cancel()
	_, err := r.call(ctx, name, "", "restart", boot)
	if exit, ok := errors.AsType[*host.ExitError](err); ok && exit.Code == codeRefused {
		return fmt.Errorf("systemctl reboot failed: %s", exit.Said())
	}
	return nil
}

// booted holds when the host responds in any boot other than previous.
func (r *Rollout) booted(name, previous string) health.Condition {
	return health.Condition{Name: "host rebooted", Host: name, Timeout: r.Timeout, Every: time.Second, Check: func(ctx context.Context) error {
		if err := r.PowerOn(ctx, name); err != nil {
			return err
		}
		boot, err := r.call(ctx, name, "", "boot")
		if err == nil && boot == previous {
			return errors.New("the host is still up and has not restarted")
		}
		if h, unknown := r.Env.Hosts.Get(name); err != nil && unknown == nil {
			_ = h.Close() // The next attempt reconnects.
		}
		return err
	}}
}
