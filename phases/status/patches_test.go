package status

import (
	"testing"

	"clusterctl/components/release"
)

func TestPatchesFromAnOlderBundleAreNotDrift(t *testing.T) {
	r, err := release.For("v1.37.2")
	if err != nil {
		t.Fatal(err)
	}
	got := runningPatches(r, []Host{
		{answer: "running etcd /opt/clusterctl/etcd/v3.7.1/etcd\nrunning kubelet /opt/clusterctl/kubernetes/v1.37.1/kubernetes\n"},
		{answer: "running etcd /opt/clusterctl/etcd/v3.7.2/etcd\ndisk /opt/clusterctl/etcd/v3.7.3/\nrunning containerd /opt/clusterctl/containerd/v1.7.0/containerd\n"},
	})
	for name, want := range map[string]string{"etcd": "v3.7.2", "kubernetes": "v1.37.2", "containerd": r.Version("containerd")} {
		if got.Version(name) != want {
			t.Errorf("%s: %s, want %s", name, got.Version(name), want)
		}
	}
}
