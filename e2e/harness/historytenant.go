package harness

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"clusterctl/e2e/kill"
	"clusterctl/e2e/load"
	"clusterctl/e2e/tenant"
	"clusterctl/provision/local"
)

// NewTenantHistory starts a cluster of the previous minor version and takes the first backup. The tenant runs on the
// control-plane node and on two workers. The third worker is not in the spec.
func NewTenantHistory(t *testing.T) *History {
	t.Helper()
	h := newHistory(t, FormerVersion, tenant.Replicas)
	h.Up(t)
	values := tenant.Values{Dir: "/data/volumes/tenant"}
	var addresses []netip.Addr
	for i, m := range h.Members() {
		values.Nodes[i], addresses = m.Name, append(addresses, m.private)
	}
	if err := values.Prepare(t.Context(), filepath.Dir(h.Spec), BundledProgram(t, "etcd"), h.Hosts); err != nil {
		t.Fatal(err)
	}
	h.chart, h.writer = &values, tenant.NewClient(addresses)
	h.writeSpec(t)
	h.begin(t)
	t.Cleanup(h.writer.Start(t.Context()))
	return h
}

func (h *History) verifyTenant(t *testing.T) {
	t.Helper()
	h.Kubectl(t, "rollout", "status", tenant.StatefulSet, "--timeout=3m")
	VerifyTenantData(t, h.writer)
	Eventually(t, 5*time.Minute, "every member of the tenant reaches every other", h.writer.Connected)
}

// TenantWrites returns what the tenant's client saw since the last call.
func (h *History) TenantWrites() tenant.Period { return h.writer.EndPeriod() }

// Rollout is a command that disrupts the tenant's pods or nodes, and that resumes when it is run again.
type Rollout struct {
	Command string
	Hosts   []string // that reboot
	Steps   int      // approximately
}

// Upgrade sets the next minor version in the spec. If the cluster runs it already, Upgrade changes a kubelet setting.
func (h *History) Upgrade(t *testing.T) Rollout {
	r := Rollout{Command: "upgrade", Steps: 2 * len(h.Members())}
	if h.Version == KubernetesVersion {
		h.maxPods++
		t.Logf("event: set maxPods to %d", h.maxPods)
	} else {
		h.Version, r.Steps = KubernetesVersion, 25*len(h.Members())
		t.Logf("event: upgrade to %s", h.Version)
	}
	h.writeSpec(t)
	return r
}

// ChangeChart changes the tenant's pod template in the spec.
func (h *History) ChangeChart(t *testing.T) Rollout {
	h.chart.Revision++
	t.Logf("event: change the tenant's chart to revision %d", h.chart.Revision)
	h.writeSpec(t)
	return Rollout{Command: "up", Steps: 1}
}

// Reboot returns the rolling reboot of some hosts.
func (h *History) Reboot(t *testing.T, hosts ...*HistoryHost) Rollout {
	r := Rollout{Command: "reboot", Steps: 4 * len(hosts)}
	for _, m := range hosts {
		r.Hosts = append(r.Hosts, m.Name)
	}
	t.Logf("event: reboot %v", r.Hosts)
	return r
}

// Roll runs a rollout to its end.
func (h *History) Roll(t *testing.T, r Rollout) {
	t.Helper()
	defer h.keepPoweredOn(t, r.Hosts)()
	h.CLI(t, append([]string{r.Command, h.Spec, "--yes"}, r.Hosts...)...).Exits(t, 0)
	h.Edited = false
}

// Kill starts a rollout and kills the CLI with SIGKILL. It reports whether the rollout was still running.
func (h *History) Kill(t *testing.T, r Rollout, at kill.Moment) bool {
	t.Helper()
	defer h.keepPoweredOn(t, r.Hosts)()
	ctx, cancel := context.WithTimeout(t.Context(), commandTime)
	defer cancel()
	o, err := kill.Up{Program: Paths.Program, Command: r.Command, Spec: h.Spec, Args: r.Hosts}.Run(ctx, at, func(p *os.Process) error {
		if err := p.Kill(); !errors.Is(err, os.ErrProcessDone) {
			return err
		}
		return nil
	})
	record(t, Result{command: "clusterctl " + r.Command, Stderr: o.Text, Code: o.Code})
	if err != nil || o.Code > 0 {
		t.Fatalf("%s: exit code %d, error %v\n%s", r.Command, o.Code, err, o.Text)
	}
	if o.Code == 0 {
		t.Logf("%s ended after %d steps, before the kill %v", r.Command, o.Steps, at)
		h.Edited = false
		return false
	}
	t.Logf("event: killed %s %v, in phase %q", r.Command, at, o.Phase)
	return true
}

// keepPoweredOn starts hosts whose containers have ended in a reboot, until stop is called.
func (h *History) keepPoweredOn(t *testing.T, names []string) (stop func()) {
	options := h.rack.Options
	options.Log = slog.New(slog.DiscardHandler)
	provider := local.New(options)
	stopPolling := load.Every(t.Context(), 500*time.Millisecond, func(context.Context) {
		for _, name := range names {
			if err := provider.PowerOn(t.Context(), &h.rack.Layout, name); err != nil { // Stopping must not interrupt a start.
				t.Errorf("cannot start %s: %v", name, err)
			}
		}
	})
	return func() {
		stopPolling()
		h.disconnect() // The connections may lead to a previous boot.
		for _, m := range h.Machines {
			_ = m.shell.Close()
		}
	}
}
