package status_test

import (
	"maps"
	"strings"
	"testing"
	"time"

	"clusterctl/components"
	"clusterctl/components/autoscaler/scaling"
	"clusterctl/components/release"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases/diagnostics/status"
	"clusterctl/phases/model/cluster"
	"clusterctl/provision/spec"
)

// standbyCluster returns a model in which one worker is up to date and on standby, after a change of its entry.
func standbyCluster(t *testing.T, change func(*scaling.Host)) *cluster.Model {
	s, inv := phasetest.Parse(t, phasetest.SSHSpec("v1.37.4", 1, 2, ""))
	s.Spec.Workers[0].Autoscaling = &spec.Autoscaling{Min: 1, Max: 2}
	c, worker := phasetest.ValueOf(t, s, inv, phasetest.NewSecrets(t)), inv.Workers()[1]
	installed, err := c.Installation(worker, false)
	if err != nil {
		t.Fatal(err)
	}
	entry := scaling.Host{Phase: scaling.Standby, Installed: installed, Node: scaling.Node{ProviderID: "clusterctl://" + worker.Name}}
	change(&entry)
	return c.WithScaling(&scaling.Record{Hosts: map[string]scaling.Host{worker.Name: entry}})
}

func TestStandbyHostsWarnOnlyIfTheyCannotStart(t *testing.T) {
	now := time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)
	for want, change := range map[string]func(*scaling.Host){
		"": func(*scaling.Host) {},
		"after 2020-02-01, when its certificates expire; to start, update and stop the host: clusterctl up": func(h *scaling.Host) { h.Installed.Expires = now.AddDate(0, 1, 0) },
		"is outdated": func(h *scaling.Host) { h.Installed.Revision = "" },
		"no capacity; check the machine and its power settings": func(h *scaling.Host) { h.Failure = "no capacity" },
	} {
		hosts, warnings := status.Standby(standbyCluster(t, change), now)
		if len(hosts) != 1 || len(warnings) != min(len(want), 1) || want != "" && !strings.Contains(warnings[0].Text(), want) {
			t.Errorf("got %v and %v, want one host and %q", hosts, warnings, want)
		}
	}
}

func TestStandbyHostsAreOutdatedOnlyByTheirOwnSettings(t *testing.T) {
	for name, c := range map[string]struct {
		change   func(*spec.Spec)
		outdated int
	}{
		"nothing":         {func(*spec.Spec) {}, 0},
		"API server flag": {func(s *spec.Spec) { s.Kubernetes.APIServerArgs = map[string]string{"v": "2"} }, 0},
		"kubelet flag":    {func(s *spec.Spec) { s.Kubernetes.KubeletArgs = map[string]string{"v": "2"} }, 1},
		"MTU":             {func(s *spec.Spec) { s.Network.MTU = 1300 }, 1},
		"package":         {func(s *spec.Spec) { s.Host.Packages = []string{"nfs-common"} }, 1},
	} {
		model := standbyCluster(t, func(*scaling.Host) {})
		c.change(&model.Spec.Spec)
		if got, err := model.Outdated(); err != nil || len(got) != c.outdated {
			t.Errorf("%s: outdated hosts are %v, error %v", name, got, err)
		}
	}
}

func TestStandbyHostsFollowTheVersionOfTheirPool(t *testing.T) {
	model := standbyCluster(t, func(*scaling.Host) {})
	held, err := release.For("v1.36.8")
	if err != nil {
		t.Fatal(err)
	}
	binaries := maps.Clone(model.Programs.For(""))
	older := binaries["kubernetes"]
	older.Version = held.Kubernetes
	binaries["kubernetes"] = older
	model.Held = map[string]cluster.HeldBundle{held.Kubernetes: {Release: held, Programs: components.Programs{"amd64": binaries}}}
	for version, want := range map[string]int{held.Kubernetes: 1, model.Release.Kubernetes: 0} {
		model.Spec.Spec.Workers[0].KubernetesVersion = version
		if got, err := model.Outdated(); err != nil || len(got) != want {
			t.Errorf("%s: outdated hosts are %v, error %v", version, got, err)
		}
	}
}
