package phases_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"clusterctl/components/resource"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases"
	"clusterctl/phases/engine"
	"clusterctl/phases/engine/gate"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/spec"
)

// The node object of a machine that is gone is deleted before the kubelet of the new one starts.
func TestNodeOfAFormerMachineGoesBeforeTheKubeletStarts(t *testing.T) {
	text, err := os.ReadFile("../examples/aws.yaml")
	if err != nil {
		t.Fatal(err)
	}
	c := phasetest.ClusterOf(t, string(text), phasetest.NewSecrets(t))
	const name = "aws-default-1"
	facts := phasetest.Installed(t, c)
	delete(facts, resource.Key{Host: name, Kind: resource.KindUnit, Name: "kubelet.service"})
	facts[resource.NoNode{Name: name}.Key()] = resource.Present("")
	facts[resource.Node{Host: name}.Key()] = resource.Fact{Exists: true, OtherMachine: true}
	c = phasetest.Resolve(t, c, cluster.Snapshot{Facts: facts})
	var got []string
	for _, p := range phasetest.PlanOf(t, c, phases.Up(), c.Facts) {
		for _, w := range p.Waves {
			for _, b := range w.Batches {
				for _, s := range append(b.Steps[""], b.Steps[name]...) {
					if p.Phase.Name == "nodes" {
						got = append(got, string(s.Verb)+" "+s.Want.Title())
					}
				}
			}
		}
	}
	all := strings.Join(got, "\n")
	gone, start := strings.Index(all, "delete node object "+name), strings.Index(all, "start kubelet.service")
	if gone < 0 || start < gone {
		t.Errorf("steps:\n%s", all)
	}
}

func TestNodeIsInitialisedWhenTheTaintIsGone(t *testing.T) {
	n := &corev1.Node{Spec: corev1.NodeSpec{Taints: []corev1.Taint{{Key: "node.kubernetes.io/unschedulable", Effect: corev1.TaintEffectNoSchedule}}}}
	if err := gate.Initialised(n); err != nil {
		t.Error(err)
	}
	n.Spec.Taints = append(n.Spec.Taints, corev1.Taint{Key: "node.cloudprovider.kubernetes.io/uninitialized", Value: "true", Effect: corev1.TaintEffectNoSchedule})
	if err := gate.Initialised(n); err == nil || err.Error() != "the node still has the taint node.cloudprovider.kubernetes.io/uninitialized" {
		t.Errorf("error %v", err)
	}
}

// TestACloudControllerOfTheUsersThatDoesNothingIsTheirs: nobody here knows its log.
func TestACloudControllerOfTheUsersThatDoesNothingIsTheirs(t *testing.T) {
	example, err := os.ReadFile("../examples/gcp.yaml")
	if err != nil {
		t.Fatal(err)
	}
	text := strings.Replace(string(example), "      cloudController: {}\n", "      cloudController: {manifest: ccm.yaml}\n", 1)
	e := &engine.Env{Clients: &access.Clients{Cluster: phasetest.ClusterOf(t, text, phasetest.NewSecrets(t))}}
	gates := gate.InitialisedGates(e, e.Cluster.Inventory.Hosts[0])
	if len(gates) != 1 {
		t.Fatalf("%d conditions", len(gates))
	}
	if got := gates[0].Remedy(t.Context()).String(); !strings.HasSuffix(got, "check that its pods are running: clusterctl kubectl spec.yaml -- get pods --all-namespaces") {
		t.Errorf("it says %q", got)
	}
}

func TestCloudControllerOfTheUsersIsReadFromItsFile(t *testing.T) {
	example, err := os.ReadFile("../examples/gcp.yaml")
	if err != nil {
		t.Fatal(err)
	}
	text := strings.Replace(string(example), "      cloudController: {}\n", "      cloudController: {manifest: ccm.yaml}\n", 1)
	const good = "# one\napiVersion: v1\nkind: ServiceAccount\nmetadata: {name: ccm, namespace: kube-system}\n---\n---\napiVersion: apps/v1\nkind: DaemonSet\nmetadata: {name: ccm, namespace: kube-system}\nstatus: {}\n"
	for name, c := range map[string]struct{ file, says string }{
		"good":        {good, ""},
		"not there":   {"", "ccm.yaml: no such file"},
		"empty":       {"---\n", "ccm.yaml: no objects found"},
		"no name":     {good + "---\napiVersion: v1\nkind: Secret\n", "ccm.yaml: line 12: the Secret has no name"},
		"empty list":  {"apiVersion: v1\nkind: List\nitems: []\n", "ccm.yaml: no objects found"},
		"no kind":     {"metadata: {name: a}\n", "ccm.yaml: line 1: apiVersion or kind is missing"},
		"not a thing": {"a: [\n", "ccm.yaml: yaml: line 1: "},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			if c.file != "" {
				if err := os.WriteFile(filepath.Join(dir, "ccm.yaml"), []byte(c.file), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			s, err := spec.Parse(filepath.Join(dir, "gcp.yaml"), []byte(text))
			if err != nil {
				t.Fatal(err)
			}
			p, err := inputs.Prepare(t.Context(), inputs.Sources{Spec: s, Inventory: phasetest.HostsOf(t, s), State: state.Open(s.File, "none"), Now: phasetest.Noon, Rand: strings.NewReader(strings.Repeat("x", 1<<20))})
			if c.says != "" {
				if wrong, ok := errors.AsType[*inputs.ManifestError](err); !ok || !strings.Contains(wrong.Error(), c.says) || wrong.ExitCode() != 3 {
					t.Errorf("error %v, want %q", err, c.says)
				}
				return
			}
			if err != nil || len(p.Cluster.CloudObjects) != 2 || p.Cluster.CloudObjects[1].Title() != "DaemonSet kube-system/ccm" {
				t.Errorf("objects %v, error %v", p.Cluster.CloudObjects, err)
			}
		})
	}
}

// TestAnAPIServerServesUntilBalancersSendNobodyThere: case 43. A cloud's load balancer asks twice before it believes that one
// is not ready, and systemd kills nothing before.
func TestAnAPIServerServesUntilBalancersSendNobodyThere(t *testing.T) {
	read := func(path string) string {
		text, err := os.ReadFile("../examples/" + path)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	for name, c := range map[string]struct{ text, delay, stop string }{
		"ssh":         {phasetest.SSHSpec("v1.37.4", 3, 0, ""), "2s", "30s"},
		"aws":         {read("aws.yaml"), "15s", "43s"},
		"gcp":         {read("gcp.yaml"), "15s", "43s"},
		"nobody else": {strings.Replace(read("aws.yaml"), "replicas: 3", "replicas: 1", 1), "2s", "30s"},
		"as told":     {strings.Replace(read("aws.yaml"), "  kubernetes:\n", "  kubernetes:\n    apiServerArgs: {shutdown-delay-duration: 130s}\n", 1), "130s", "158s"},
	} {
		units, err := phasetest.ClusterOf(t, c.text, phasetest.NewSecrets(t)).Resources([]string{"kube-apiserver"}, func(r resource.Resource) bool {
			return strings.HasSuffix(r.Key().Name, "/kube-apiserver.service")
		})
		if err != nil || len(units) == 0 {
			t.Fatalf("%s: %d units, error %v", name, len(units), err)
		}
		unit := string(units[0].(resource.File).Content)
		for _, want := range []string{"--shutdown-delay-duration=" + c.delay, "\nTimeoutStopSec=" + c.stop + "\n"} {
			if !strings.Contains(unit, want) {
				t.Errorf("%s: the unit has no %s", name, want)
			}
		}
	}
}
