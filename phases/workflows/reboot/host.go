package reboot

import (
	"cmp"
	"context"
	"crypto/rand"
	_ "embed"
	"fmt"
	"strconv"
	"strings"
	"time"

	"clusterctl/phases/clients/health"
	"clusterctl/provision/event"
	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
)

//go:embed host.sh
var script string

// call runs a function of host.sh and returns its output.
func (r *Rollout) call(ctx context.Context, name, stdin string, args ...string) (string, error) {
	h, err := r.Env.Hosts.Get(name)
	if err != nil {
		return "", err
	}
	out, err := h.Run(ctx, host.Cmd{Args: append([]string{"sh", "-c", script, "clusterctl-reboot"}, args...), Stdin: strings.NewReader(stdin), Root: true})
	return strings.TrimSpace(string(out.Stdout)), err
}

// runCommand starts the user's command once and waits for its result, also across lost connections.
func (r *Rollout) runCommand(ctx context.Context, name string, to event.Sink) error {
	unit := "clusterctl-run-" + strings.ToLower(rand.Text()[:10])
	out, err := r.call(ctx, name, r.Command, "run", unit, strconv.Itoa(len(r.Command)))
	for host.IsTransport(err) {
		responds := health.Condition{Name: "host reachable", Host: name, Timeout: r.Timeout, Every: time.Second, Check: func(ctx context.Context) error {
			_, err := r.Env.BootID(ctx, name)
			return err
		}}
		if err := health.Wait(ctx, []health.Condition{responds}, phase, to); err != nil {
			return unknownResult(err)
		}
		out, err = r.call(ctx, name, "", "await", unit)
	}
	if err != nil {
		return unknownResult(err)
	}
	code, output, _ := strings.Cut(out, "\n")
	if code == "0" {
		return nil
	}
	return remedy.With(fmt.Errorf("the --run command failed with exit code %s: %s", code, cmp.Or(output, "it printed nothing")),
		remedy.Do("fix the cause and run the same reboot command again to resume"))
}

// unknownResult is the error of a wait that ended without the command's exit code.
func unknownResult(err error) error {
	return remedy.With(fmt.Errorf("cannot get the result of the --run command: %w", err),
		remedy.Do("do not reboot the host by hand, because the command might still be running").Then("to wait for it and resume, run the same reboot command again"))
}
