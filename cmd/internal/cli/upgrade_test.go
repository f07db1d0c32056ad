package cli

import (
	"bytes"
	"strings"
	"testing"

	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/provision/inventory"
)

// TestUpgradeFlagsThatMakeNoSense are found before any host is asked.
func TestUpgradeFlagsThatMakeNoSense(t *testing.T) {
	path := writeSpec(t, "cluster.yaml", "", "")
	for name, c := range map[string]struct {
		args []string
		says string
	}{
		"pool":         {[]string{"--workers", "gpu"}, "no such pool; available pools: default"},
		"both":         {[]string{"--workers", "default", "--control-plane-only"}, "cannot be used with"},
		"budget":       {[]string{"--stuck-budget", "wait"}, `"stop", "skip" or "delete"`},
		"unavailable":  {[]string{"--max-unavailable", "0"}, `must be a positive number or percentage, such as 2 or 10%, got "0"`},
		"drain":        {[]string{"--drain-timeout", "1ms"}, "must be a duration from 1s to 24h"},
		"unknown":      {[]string{"--to", "v1.29.0"}, "v1.29.0"},
		"no such flag": {[]string{"--fast"}, "--fast"},
	} {
		for _, command := range [][]string{{"upgrade", path}, {"upgrade", "plan", path}} {
			var stderr bytes.Buffer
			code := Execute(t.Context(), append(command, c.args...), Streams{In: strings.NewReader(""), Out: &bytes.Buffer{}, Err: &stderr})
			if code != exitUsage || !strings.Contains(stderr.String(), c.says) {
				t.Errorf("%s: exit code %d, %s", name, code, stderr.String())
			}
		}
	}
}

func TestUpgradeFlagsTakeTheSpecsPlace(t *testing.T) {
	path := writeSpec(t, "cluster.yaml", "version: v1.38.0", "version: v1.36.8")
	o := &clusterOptions{ctx: t.Context()}
	f := &upgradeFlags{to: "1.37.4", unavailable: "25%", stuck: "skip", pools: []string{"default"}}
	s, err := o.openUpgrade(path, f, f.to)
	if err != nil {
		t.Fatal(err)
	}
	if got := s.Spec.Spec; got.Kubernetes.Version != "v1.37.4" || got.UpgradePolicy.MaxUnavailable != "25%" || got.UpgradePolicy.StuckBudget != "skip" || got.UpgradePolicy.DrainTimeout != "5m" {
		t.Errorf("spec %s, policy %+v", got.Kubernetes.Version, got.UpgradePolicy)
	}
	if s.intent.Instead != "v1.36.8" {
		t.Errorf("instead of %q", s.intent.Instead)
	}
	for _, c := range []struct {
		h    inventory.Host
		want bool
	}{{inventory.Host{Role: inventory.Worker, Pool: "default"}, false}, {inventory.Host{Role: inventory.Worker, Pool: "gpu"}, true}, {inventory.Host{Role: inventory.ControlPlane}, false}} {
		if got := s.intent.Untouched(c.h); got != c.want {
			t.Errorf("%s of pool %q left as it is: %v", c.h.Role, c.h.Pool, got)
		}
	}
}

// TestDisruptionOfASingleControlPlaneIsSaid: nothing stands in for it.
func TestDisruptionOfASingleControlPlaneIsSaid(t *testing.T) {
	stages := []engine.Stage{{Phase: "apiserver", Units: []string{"kube-apiserver"}, Batches: [][]string{{"cp-1"}}}}
	c := &cluster.Model{Desired: cluster.Desired{Inventory: inventory.Inventory{Hosts: []inventory.Host{{Name: "cp-1", Role: inventory.ControlPlane}}}}}
	if got := disruption(c, stages); len(got) != 1 || !strings.Contains(got[0], "is unavailable while the only kube-apiserver instance restarts") {
		t.Errorf("disruption %q", got)
	}
	c.Inventory.Hosts = append(c.Inventory.Hosts, inventory.Host{Name: "cp-2", Role: inventory.ControlPlane})
	if got := disruption(c, stages); len(got) != 1 || !strings.Contains(got[0], "API servers restart one at a time") {
		t.Errorf("disruption %q", got)
	}
}
