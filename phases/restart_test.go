package phases_test

import (
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/plan"
	"clusterctl/pki"
)

// TestAChangeRestartsExactlyWhatReadsIt says for each change of the spec which units restart
// where. Nothing else restarts, and nothing starts.
func TestAChangeRestartsExactlyWhatReadsIt(t *testing.T) {
	const version = "v1.37.4"
	for _, c := range []struct {
		name, lines string
		version     string
		want        map[string][]string // hosts by unit
	}{
		{name: "nothing"},
		{name: "API server argument", lines: "  kubernetes: {apiServerArgs: {event-ttl: 2h}}\n", want: map[string][]string{"kube-apiserver": phasetest.Planes}},
		{name: "controller manager argument", lines: "  kubernetes: {controllerManagerArgs: {concurrent-gc-syncs: '5'}}\n", want: map[string][]string{"kube-controller-manager": phasetest.Planes}},
		{name: "scheduler argument", lines: "  kubernetes: {schedulerArgs: {v: '2'}}\n", want: map[string][]string{"kube-scheduler": phasetest.Planes}},
		{name: "kubelet argument", lines: "  kubernetes: {kubeletArgs: {max-pods: '50'}}\n", want: map[string][]string{"kubelet": phasetest.Every}},
		{name: "proxy argument", lines: "  kubernetes: {kubeProxyArgs: {v: '2'}}\n", want: map[string][]string{"kube-proxy": phasetest.Every}},
		{name: "etcd quota", lines: "  etcd: {quota: 4Gi}\n", want: map[string][]string{"etcd": phasetest.Planes}},
		{name: "pod security", lines: "  kubernetes: {podSecurity: restricted}\n", want: map[string][]string{"kube-apiserver": phasetest.Planes}},
		{name: "encryption", lines: "  kubernetes: {encryption: aescbc}\n", want: map[string][]string{"kube-apiserver": phasetest.Planes}},
		{name: "proxy mode", lines: "  network: {kubeProxy: iptables}\n", want: map[string][]string{
			"kube-proxy": phasetest.Every, "kubelet": phasetest.Every, "flanneld": phasetest.Every}},
		{name: "swap", lines: "  host: {swap: allow}\n", want: map[string][]string{"kubelet": phasetest.Every}},
		{name: "upstream DNS", lines: "  network: {upstreamDNS: [192.0.2.53]}\n"},
		{name: "Kubernetes version", version: "v1.36.8", want: map[string][]string{
			"etcd": phasetest.Planes, "kube-apiserver": phasetest.Planes, "kube-controller-manager": phasetest.Planes, "kube-scheduler": phasetest.Planes, "kubelet": phasetest.Every, "kube-proxy": phasetest.Every}},
	} {
		t.Run(c.name, func(t *testing.T) {
			secrets := phasetest.NewSecrets(t)
			from := version
			if c.version != "" {
				from = c.version
			}
			facts := phasetest.Installed(t, phasetest.ClusterOf(t, phasetest.SSHSpec(from, 3, 2, ""), secrets))
			planned := phasetest.PlanOf(t, phasetest.ClusterOf(t, phasetest.SSHSpec(version, 3, 2, c.lines), secrets), phases.Up(), facts)
			checkRestarts(t, planned, c.want)
			checkBatches(t, planned, 1)
		})
	}
}

// TestANewCertificateRestartsNothing: programs read it again. It goes to one member of etcd after the other.
func TestANewCertificateRestartsNothing(t *testing.T) {
	text := phasetest.SSHSpec("v1.37.4", 3, 2, "")
	secrets := phasetest.NewSecrets(t)
	facts := phasetest.Installed(t, phasetest.ClusterOf(t, text, secrets))
	renewed := secrets.Clone()
	renewed.Prune(nil) // every leaf is issued again
	c := phasetest.ClusterOf(t, text, renewed)
	c.Running = phasetest.Runs(c)
	planned := phasetest.PlanOf(t, c, phases.Up(), facts)
	checkRestarts(t, planned, map[string][]string{"clusterctl-renewal.timer": phasetest.Every})
	checkBatches(t, planned, 1)
	certificates := 0
	for _, b := range phasetest.BatchesOf(planned) {
		var members []string
		for _, name := range b.Hosts {
			for _, s := range b.Steps[name] {
				if s.Key.Name == components.Certificates[pki.EtcdPeer].Path {
					members = append(members, name)
				}
				if f, ok := s.Want.(resource.File); ok && f.Needs != "" {
					certificates++
				}
			}
		}
		if len(members) > 1 {
			t.Errorf("%v take another certificate at the same time", members)
		}
	}
	if certificates != 3*15+2*5 {
		t.Errorf("%d certificates are replaced", certificates)
	}
}

// TestWhatHostsHaveRenewedByThemselvesIsAsItShouldBe, or is brought to those that have not, and nothing restarts.
func TestWhatHostsHaveRenewedByThemselvesIsAsItShouldBe(t *testing.T) {
	text := phasetest.SSHSpec("v1.37.4", 3, 2, "")
	secrets := phasetest.NewSecrets(t)
	facts := phasetest.Installed(t, phasetest.ClusterOf(t, text, secrets))
	later := phasetest.Noon.AddDate(0, 9, 0)
	hosts := phasetest.Installed(t, phasetest.ClusterOf(t, text, secrets.At(later)))
	for _, c := range components.Certificates {
		for _, name := range phasetest.Every {
			if key := (resource.Key{Host: name, Kind: resource.KindFile, Name: c.Path}); facts[key].Exists {
				facts[key] = hosts[key]
			}
		}
	}
	for s := range engine.Each(phasetest.PlanOf(t, phasetest.ClusterOf(t, text, secrets.At(later)), phases.Up(), facts)) {
		if !strings.Contains(s.Key.Name, "renewal") {
			t.Errorf("%s %s: %s", s.Verb, s.Key, s.Why)
		}
	}
	checkRestarts(t, phasetest.PlanOf(t, phasetest.ClusterOf(t, text, secrets.At(later)), phases.Up(), phasetest.Installed(t, phasetest.ClusterOf(t, text, secrets))),
		map[string][]string{"clusterctl-renewal.timer": phasetest.Every})
}

// TestACertificateOfAnotherAuthorityRestartsWhoSignsWithIt alone: others read theirs again.
func TestACertificateOfAnotherAuthorityRestartsWhoSignsWithIt(t *testing.T) {
	text := phasetest.SSHSpec("v1.37.4", 3, 2, "")
	secrets := phasetest.NewSecrets(t)
	if err := secrets.Introduce(pki.Material(pki.ClusterCA), "", phasetest.Noon, rand.Reader); err != nil {
		t.Fatal(err)
	}
	facts := phasetest.Installed(t, phasetest.ClusterOf(t, text, secrets))
	switched := secrets.Clone()
	if err := switched.Promote(pki.Material(pki.ClusterCA), time.Now()); err != nil {
		t.Fatal(err)
	}
	checkRestarts(t, phasetest.PlanOf(t, phasetest.ClusterOf(t, text, switched), phases.Up(), facts), map[string][]string{"kube-controller-manager": phasetest.Planes, "clusterctl-renewal.timer": phasetest.Every})
}

// TestWhatAUnitReadsChangesInItsOwnBatch: what a batch replaces goes back with it, so nothing that a restarted unit
// reads may be written earlier: keys, certificates and the encryption of Secrets least of all.
func TestWhatAUnitReadsChangesInItsOwnBatch(t *testing.T) {
	text := phasetest.SSHSpec("v1.37.4", 3, 2, "  kubernetes: {encryption: none}\n")
	secrets := phasetest.NewSecrets(t)
	facts := phasetest.Installed(t, phasetest.ClusterOf(t, text, secrets))
	planned := phasetest.PlanOf(t, phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 3, 2, "  kubernetes: {controllerManagerArgs: {v: '2'}, schedulerArgs: {v: '2'}, kubeletArgs: {max-pods: '50'}, kubeProxyArgs: {v: '2'}}\n"), secrets), phases.Up(), facts)
	written := map[resource.Key]int{} // batch
	seen := 0
	for i, b := range phasetest.BatchesOf(planned) {
		for _, name := range b.Hosts {
			for _, s := range b.Steps[name] {
				written[s.Key] = i
				u, ok := s.Want.(resource.Unit)
				if !ok || s.Verb != plan.Restart {
					continue
				}
				for _, r := range u.Reads {
					if at, changed := written[resource.Key{Host: name, Kind: resource.KindFile, Name: r.Path}]; changed {
						seen++
						if at != i {
							t.Errorf("%s of %s is written before the batch that restarts %s", r.Path, name, u.Name)
						}
					}
				}
			}
		}
	}
	if seen < 15 {
		t.Errorf("only %d changed files are read by restarted units", seen)
	}
}

func TestANewNameInTheSpecRestartsTheAPIServersOnce(t *testing.T) {
	secrets := phasetest.NewSecrets(t)
	facts := phasetest.Installed(t, phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 3, 2, ""), secrets))
	text := strings.Replace(phasetest.SSHSpec("v1.37.4", 3, 2, "  kubernetes: {apiServerArgs: {event-ttl: 2h}}\n"), "controlPlane:\n", "controlPlane:\n    certSANs: [api.example.test]\n", 1)
	planned := phasetest.PlanOf(t, phasetest.ClusterOf(t, text, secrets), phases.Up(), facts)
	checkRestarts(t, planned, map[string][]string{"kube-apiserver": phasetest.Planes, "clusterctl-renewal.timer": phasetest.Planes})
	checkBatches(t, planned, 1)
}

func TestAnotherWorkerRestartsNobody(t *testing.T) {
	secrets := phasetest.NewSecrets(t)
	facts := phasetest.Installed(t, phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 3, 2, ""), secrets))
	planned := phasetest.PlanOf(t, phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 3, 3, ""), secrets), phases.Up(), facts)
	for _, s := range phasetest.StepsOf(planned) {
		if s.Key.Host != "worker-3" && s.Key != (resource.Key{Kind: resource.KindNode, Name: "worker-3"}) {
			t.Errorf("a new worker changes %s %s", s.Verb, s.Key)
		}
	}
}

func TestWorkersRestartATenthAtATime(t *testing.T) {
	secrets := phasetest.NewSecrets(t)
	facts := phasetest.Installed(t, phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 3, 25, ""), secrets))
	planned := phasetest.PlanOf(t, phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 3, 25, "  kubernetes: {kubeletArgs: {max-pods: '50'}}\n"), secrets), phases.Up(), facts)
	checkBatches(t, planned, 2)
	var sizes []int
	for _, b := range phasetest.BatchesOf(planned) {
		sizes = append(sizes, len(b.Hosts))
	}
	if want := []int{1, 1, 1, 1, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2}; !slices.Equal(sizes, want) {
		t.Errorf("batches of %v hosts, want %v", sizes, want)
	}
}

// TestWhatIsDownStartsBeforeAnythingIsRestarted: a host that is down is brought back first, so
// that a restart never takes the second of three.
func TestWhatIsDownStartsBeforeAnythingIsRestarted(t *testing.T) {
	secrets := phasetest.NewSecrets(t)
	facts := phasetest.Installed(t, phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 3, 2, ""), secrets))
	down := resource.Key{Host: "cp-3", Kind: resource.KindUnit, Name: "kube-apiserver.service"}
	fact := facts[down]
	fact.Active = false
	facts[down] = fact
	planned := phasetest.PlanOf(t, phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 3, 2, "  kubernetes: {apiServerArgs: {event-ttl: 2h}}\n"), secrets), phases.Up(), facts)
	var order []string
	for _, s := range phasetest.StepsOf(planned) {
		if s.Key.Kind == resource.KindUnit {
			order = append(order, string(s.Verb)+" "+s.Key.Host)
		}
	}
	if want := []string{"start cp-3", "restart cp-1", "restart cp-2"}; !slices.Equal(order, want) {
		t.Errorf("order %v, want %v", order, want)
	}
}

func checkRestarts(t *testing.T, planned []engine.Planned, want map[string][]string) {
	t.Helper()
	got := map[string][]string{}
	for _, s := range phasetest.StepsOf(planned) {
		if s.Key.Kind != resource.KindUnit {
			continue
		}
		if s.Verb != plan.Restart {
			t.Errorf("%s %s, want restarts only", s.Verb, s.Key)
		}
		unit := strings.TrimSuffix(s.Key.Name, ".service")
		got[unit] = append(got[unit], s.Key.Host)
	}
	if want == nil {
		want = map[string][]string{}
	}
	if !maps.EqualFunc(got, want, slices.Equal) {
		t.Errorf("restarts %v, want %v", fmt.Sprint(got), fmt.Sprint(want))
	}
}

// checkBatches holds that a batch with a restart is one control plane, or at most so many workers.
func checkBatches(t *testing.T, planned []engine.Planned, most int) {
	t.Helper()
	for _, p := range planned {
		for _, w := range p.Waves {
			restarted := false
			for _, b := range w.Batches {
				restarts := 0
				control := false
				for _, name := range b.Hosts {
					for _, s := range b.Steps[name] {
						if s.Interrupts() {
							restarts++
						}
					}
					control = control || strings.HasPrefix(name, "cp-")
				}
				if restarts == 0 && restarted {
					t.Errorf("phase %s: %v get what restarts nothing after restarts", p.Phase.Name, b.Hosts)
				}
				restarted = restarted || restarts > 0
				if restarts > 0 && (len(b.Hosts) > most || control && len(b.Hosts) > 1) {
					t.Errorf("phase %s: %v restart together", p.Phase.Name, b.Hosts)
				}
			}
		}
	}
}

// TestAKubeletIsRestartedWhereItsNodeWasDeleted: by hand, or with the data of an older backup. Only its start makes one.
func TestAKubeletIsRestartedWhereItsNodeWasDeleted(t *testing.T) {
	c := phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 1, 2, ""), phasetest.NewSecrets(t))
	facts := resource.Facts{}
	for s := range engine.Each(phasetest.PlanOf(t, c, phases.Up(), nil)) {
		plan.Model(facts, s)
	}
	delete(facts, resource.Node{Host: "worker-2"}.Key())
	c = phasetest.Resolve(t, c, cluster.Snapshot{Facts: facts})
	restarted := 0
	for s := range engine.Each(phasetest.PlanOf(t, c, phases.Up(), c.Facts)) {
		if s.Verb == plan.Restart {
			restarted++
			if s.Key.Host != "worker-2" || s.Key.Name != "kubelet.service" || s.Why != resource.Unregistered {
				t.Errorf("%s %s on %s: %s", s.Verb, s.Want.Title(), s.Key.Host, s.Why)
			}
		}
	}
	if restarted != 1 {
		t.Errorf("%d units are restarted", restarted)
	}
}
