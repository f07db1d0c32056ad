package status

import (
	"strings"
	"testing"

	"clusterctl/components/release"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/storage/state"
)

func TestDesiredVersionsComeFromTheAppliedBundle(t *testing.T) {
	r, err := release.For("v1.37.2")
	if err != nil {
		t.Fatal(err)
	}
	hosts := []Host{
		{vitals: observe.ParseVitals("running etcd /opt/clusterctl/etcd/v3.7.1/etcd\nrunning kubelet /opt/clusterctl/kubernetes/v1.37.1/kubernetes\n")},
		{vitals: observe.ParseVitals("running etcd /opt/clusterctl/etcd/v3.7.2/etcd\ndisk /opt/clusterctl/etcd/v3.7.3/\nrunning containerd /opt/clusterctl/containerd/v1.7.0/containerd\n")},
	}
	recorded := []state.BundleRecord{
		{Kubernetes: "v1.36.1", Artifacts: map[string]state.ArtifactRecord{"etcd": {Version: "v3.6.1"}}},
		{Kubernetes: "v1.37.2", Artifacts: map[string]state.ArtifactRecord{"etcd": {Version: "v3.7.3"}, "containerd": {Version: "v1.7.0"}}},
	}
	for name, c := range map[string]struct {
		applied []state.BundleRecord
		etcd    string
	}{"recorded": {recorded, "v3.7.3"}, "not recorded": {nil, "v3.7.2"}} {
		got := appliedVersions(r, c.applied, hosts)
		for component, want := range map[string]string{"etcd": c.etcd, "kubernetes": "v1.37.2", "containerd": "v1.7.0"} {
			if got.Version(component) != want {
				t.Errorf("%s: %s is %s, want %s", name, component, got.Version(component), want)
			}
		}
		notes := newerVersions(got, hosts)
		if len(notes) != 1 || notes[0].Blocks() || !strings.Contains(notes[0].Message, "containerd "+r.Version("containerd")+" instead of v1.7.0") ||
			notes[0].Remedy.String() != `to update them with the next "up", rebuild the bundle: clusterctl bundle build --kubernetes v1.37.2` {
			t.Errorf("%s: notes %+v", name, notes)
		}
	}
	if notes := newerVersions(r, hosts); len(notes) > 0 {
		t.Errorf("a current bundle has the notes %+v", notes)
	}
}
