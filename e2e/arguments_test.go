//go:build e2e

package e2e

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"clusterctl/components"
	"clusterctl/components/etcd"
	"clusterctl/components/kubernetes"
	"clusterctl/e2e/harness"
)

// argumentsArrive compares the arguments of the running processes with those that were planned.
func argumentsArrive(t *testing.T, c *harness.Cluster) {
	for _, name := range harness.HAHosts {
		n := c.Node(t, name)
		program := func(component string) string {
			return components.Install("kubernetes", harness.KubernetesVersion, component)
		}
		want := map[string][]string{"kubelet": append([]string{program("kubelet")}, kubernetes.KubeletArgs(n)...)}
		if n.IsControlPlane() {
			want["kube-apiserver"] = append([]string{program("kube-apiserver")}, kubernetes.APIServerArgs(n)...)
			want["kube-controller-manager"] = append([]string{program("kube-controller-manager")}, kubernetes.ControllerManagerArgs(n)...)
			want["kube-scheduler"] = append([]string{program("kube-scheduler")}, kubernetes.SchedulerArgs(n)...)
			args, err := etcd.Args(n)
			if err != nil {
				t.Fatal(err)
			}
			b, err := n.Binary("etcd")
			if err != nil {
				t.Fatal(err)
			}
			want["etcd"] = append([]string{components.Install("etcd", b.Version, "etcd")}, args...)
		}
		for _, unit := range slices.Sorted(maps.Keys(want)) {
			got := strings.Split(strings.TrimSuffix(c.Shell(t, name, "cat /proc/$(systemctl show --property=MainPID --value "+unit+")/cmdline"), "\x00"), "\x00")
			if !slices.Equal(got, want[unit]) {
				t.Errorf("%s on %s runs with\n%q\nwant\n%q", unit, name, got, want[unit])
			}
		}
		kubelet := strings.Join(want["kubelet"], "\n") + "\n"
		if !strings.Contains(kubelet, "\n--eviction-hard="+harness.HostileEviction) || !strings.Contains(kubelet, "\n--node-labels=note=a_b\n") {
			t.Errorf("the plan for the kubelet on %s lost arguments of the spec: %q", name, want["kubelet"])
		}
		if n.IsControlPlane() && !slices.Contains(want["kube-apiserver"], "--cors-allowed-origins="+harness.HostileOrigins) {
			t.Errorf("the plan for the API server on %s lost arguments of the spec: %q", name, want["kube-apiserver"])
		}
	}
}
