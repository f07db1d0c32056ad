package engine

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"strings"
	"time"

	"clusterctl/components/resource"
	"clusterctl/phases/clients/health"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/timescale"
)

//go:embed boot.sh
var bootScript string

// BootTimeout is how long a host may take to boot by default.
const BootTimeout = 15 * time.Minute

const (
	codeRefused = 75 // boot.sh: systemd refused the reboot
	// orderTimeout ends the wait for a reply from a host that went down before it sent one.
	orderTimeout = 30 * time.Second
)

// Boot is the reboot of a disruption.
type Boot struct {
	Timeout time.Duration
	Needed  func(context.Context, host.Host) (bool, error) // asked after the change; nil: always
}

// settingsNeedReboot is false if the host has booted with the files that it has now.
func settingsNeedReboot(ctx context.Context, h host.Host) (bool, error) {
	_, err := h.Run(ctx, host.Cmd{Args: []string{"test", "!", "-e", resource.RebootMarker}, Root: true})
	return err != nil, nil
}

// RebootRank orders a rolling reboot: the control plane with the etcd leader last, then the workers.
func (e *Env) RebootRank(h inventory.Host) int {
	switch {
	case h.Role == inventory.Worker:
		return 3
	case h.Name == e.Cluster.Etcd.Leader:
		return 2
	}
	return 1
}

// BootID identifies the current boot of a host. It starts with the kernel's boot ID and a slash.
func (e *Env) BootID(ctx context.Context, name string) (string, error) {
	h, err := e.Hosts.Get(name)
	if err != nil {
		return "", err
	}
	out, err := h.Run(ctx, host.Cmd{Args: []string{"sh", "-c", bootScript, "clusterctl-boot"}, Root: true})
	return strings.TrimSpace(string(out.Stdout)), err
}

func (p *procedure) reboot(ctx context.Context) error {
	name := p.Host.Name
	h, err := p.Hosts.Get(name)
	if err != nil {
		return err
	}
	if p.Reboot.Needed != nil {
		if needed, err := p.Reboot.Needed(ctx, h); err != nil || !needed {
			return err
		}
	}
	if err := p.wait(ctx, p.Tester.CanStop(p.Env, p.Host)...); err != nil { // The drain and the change may have taken long.
		return err
	}
	boot, err := p.BootID(ctx, name)
	if err != nil {
		return err
	}
	p.Progress.Boot = cmp.Or(p.Progress.Boot, boot) // The order of an interrupted run may have taken effect by now.
	if err := p.save(); err != nil {
		return err
	}
	restart := func() error {
		order, cancel := timescale.WithTimeout(ctx, orderTimeout)
		defer cancel()
		_, err := h.Run(order, host.Cmd{Args: []string{"sh", "-c", bootScript, "clusterctl-boot", p.Progress.Boot}, Root: true})
		if exit, ok := errors.AsType[*host.ExitError](err); ok && exit.Code == codeRefused { // A broken connection is expected.
			return fmt.Errorf("systemctl reboot failed: %s", cmp.Or(exit.Said(), "it printed no reason"))
		}
		return p.wait(ctx, p.Rebooted(name, p.Progress.Boot, p.Reboot.Timeout))
	}
	if p.Lock == nil {
		return restart()
	}
	if err := p.Lock.Across(ctx, name, restart); err != nil {
		return err
	}
	p.stateAccess.Lock()
	defer p.stateAccess.Unlock()
	return p.State.Unchanged() // Another run may have had the lock in between.
}

// Rebooted holds when a host responds in any boot other than previous.
func (e *Env) Rebooted(name, previous string, timeout time.Duration) health.Condition {
	return health.Condition{Name: "host rebooted", Host: name, Timeout: timeout, Every: time.Second, Check: func(ctx context.Context) error {
		if e.Starter != nil {
			if err := e.Starter.PowerOn(ctx, e.Cluster.Spec, name); err != nil {
				return err
			}
		}
		boot, err := e.BootID(ctx, name)
		if err == nil && boot == previous {
			return errors.New("the host is still up and has not restarted")
		}
		if h, unknown := e.Hosts.Get(name); err != nil && unknown == nil {
			_ = h.Close() // The next attempt reconnects.
		}
		return err
	}}
}
