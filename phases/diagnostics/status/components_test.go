package status

import (
	"slices"
	"testing"

	"clusterctl/components/release"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/spec"
)

// TestComponentsShowWhatIsOnDiskRunsAndIsWanted on a host that is half way through an upgrade.
func TestComponentsShowWhatIsOnDiskRunsAndIsWanted(t *testing.T) {
	text := "disk /opt/clusterctl/etcd/v3.6.18/\ndisk /opt/clusterctl/etcd/v3.7.5/\ndisk /opt/clusterctl/kubernetes/v1.36.8/\ndisk /opt/clusterctl/kubernetes/v1.37.4/\n" +
		"running etcd /opt/clusterctl/etcd/v3.7.5/etcd\nrunning kubelet /opt/clusterctl/kubernetes/v1.36.8/kubernetes\n"
	r, err := release.For("v1.37.4")
	if err != nil {
		t.Fatal(err)
	}
	want := []Component{{"etcd", "v3.6.18, v3.7.5", "v3.7.5", "v3.7.5"}, {"kubelet", "v1.36.8, v1.37.4", "v1.36.8", "v1.37.4"}}
	if got := componentVersions(observe.ParseVitals(text), r); !slices.Equal(got, want) {
		t.Errorf("components %+v, want %+v", got, want)
	}
}

// TestAnEmulatingControlPlaneWantsTheFormerReleaseBesideIt.
func TestAnEmulatingControlPlaneWantsTheFormerReleaseBesideIt(t *testing.T) {
	c := &cluster.Model{Desired: cluster.Desired{Spec: &spec.Cluster{}}}
	c.Spec.Spec.UpgradePolicy.Emulate = true
	var err error
	if c.Release, err = release.For("v1.37.4"); err != nil {
		t.Fatal(err)
	}
	s := Status{Hosts: []Host{{Name: "cp-1", vitals: observe.ParseVitals("disk /opt/clusterctl/kubernetes/v1.36.8/\ndisk /opt/clusterctl/kubernetes/v1.37.4/\ndisk /opt/clusterctl/etcd/v3.6.18/\n" +
		"running etcd /opt/clusterctl/etcd/v3.6.18/etcd\nrunning kube-apiserver /opt/clusterctl/kubernetes/v1.37.4/kubernetes --emulated-version=1.36\n" +
		"running kubelet /opt/clusterctl/kubernetes/v1.36.8/kubernetes\n")}}}
	s.readComponents(c, func(f finding.Finding) { t.Error(f) })
	const both = "v1.36.8, v1.37.4"
	want := []Component{{"etcd", "v3.6.18", "v3.6.18", "v3.6.18"}, {"kube-apiserver", both, "v1.37.4 as v1.36", "v1.37.4 as v1.36"}, {"kubelet", both, "v1.36.8", "v1.36.8"}}
	if got := s.Hosts[0].Components; !slices.Equal(got, want) || s.Former != "v1.36.8" {
		t.Errorf("former %q, components %+v, want %+v", s.Former, got, want)
	}
}
