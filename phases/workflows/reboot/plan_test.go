package reboot

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"clusterctl/e2e/hosttest"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/event"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

func TestResumedPlanRebootsNoHostTwice(t *testing.T) {
	s, err := spec.Parse("spec.yaml", spec.Example("ssh"))
	if err != nil {
		t.Fatal(err)
	}
	c := &cluster.Model{Desired: cluster.Desired{Spec: s}, Etcd: cluster.EtcdStatus{Leader: "cp-0"}}
	for i := range 3 {
		c.Inventory.Hosts = append(c.Inventory.Hosts,
			inventory.Host{Name: fmt.Sprint("cp-", i), Role: inventory.ControlPlane}, inventory.Host{Name: fmt.Sprint("w-", i), Role: inventory.Worker})
	}
	pool := host.NewPool(c.Inventory, func(h inventory.Host) host.Host {
		fake := hosttest.NewFake(h.Name)
		fake.Handle(hosttest.Print("current\n"), "sh")
		return fake
	})
	r := &Rollout{Request: Request{Command: "true"}, Env: &engine.Env{Clients: &access.Clients{Cluster: c, Hosts: pool}}, Parallel: 1}
	r.progress.Hosts = map[string]state.HostReboot{"cp-1": {Boot: "previous", Done: true}, "w-1": {Boot: "previous"}, "w-2": {Boot: "current"}}
	p, err := r.Plan(t.Context(), cluster.Snapshot{})
	var got []string
	for _, target := range p.Targets {
		got = append(got, fmt.Sprint(target.Name, target.Steps))
	}
	const all = "[drain run reboot verify uncordon]"
	want := []string{"cp-1[]", "w-1[verify uncordon]", "w-2[drain reboot verify uncordon]", "cp-2" + all, "cp-0" + all, "w-0" + all}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
}

func TestPlanSaysWhenItDiscardsProgress(t *testing.T) {
	s, err := spec.Parse("spec.yaml", spec.Example("ssh"))
	if err != nil {
		t.Fatal(err)
	}
	dir := state.Open(filepath.Join(t.TempDir(), "spec.yaml"), "dev")
	if err := dir.SaveReboot(state.Reboot{Request: Request{Command: "first"}.digest(), Hosts: map[string]state.HostReboot{"cp": {Done: true}}}); err != nil {
		t.Fatal(err)
	}
	for command, want := range map[string]string{"first": "resuming the rolling reboot", "second": "hosts might reboot again"} {
		r := &Rollout{Request: Request{Command: command}, State: dir, Env: &engine.Env{Clients: &access.Clients{Cluster: &cluster.Model{Desired: cluster.Desired{Spec: s}}}}, Parallel: 1}
		if err := r.Load(t.Context(), event.Discard); err != nil {
			t.Fatal(err)
		}
		if p, err := r.Plan(t.Context(), cluster.Snapshot{}); err != nil || len(p.Notes) != 1 || !strings.Contains(p.Notes[0].Cause, want) {
			t.Errorf("--run %s: notes %q, error %v, want %q", command, p.Notes, err, want)
		}
	}
}
