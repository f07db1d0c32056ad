package gate

import (
	"net/netip"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/kubernetes/fake"

	"clusterctl/components/addon"
	"clusterctl/components/addon/source"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/cluster"
	"clusterctl/provision/spec"
)

func TestCloudAddonAddresses(t *testing.T) {
	const own, other = "192.0.2.1", "198.51.100.1"
	const advice = "configure the cloud controller to report that address, or use the reported one as the host's privateAddress"
	for _, c := range []struct {
		internal, external string
		valid              bool
	}{{own, other, true}, {"", own, true}, {other, own, false}, {"", other, false}} {
		n := &corev1.Node{Status: corev1.NodeStatus{Addresses: []corev1.NodeAddress{{Type: corev1.NodeExternalIP, Address: c.external}}}}
		if c.internal != "" {
			n.Status.Addresses = append(n.Status.Addresses, corev1.NodeAddress{Type: corev1.NodeInternalIP, Address: c.internal})
		}
		if err := cloudAddress(n, netip.MustParseAddr(own)); (err == nil) != c.valid || err != nil && !strings.Contains(err.Error(), advice) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestCloudAddonTimeoutNamesTheControllersLog(t *testing.T) {
	objects, err := source.Objects("a.yaml", []byte("---\n{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: ccm, namespace: cloud}}"))
	if err != nil {
		t.Fatal(err)
	}
	desired := cluster.Desired{Spec: &spec.Cluster{Path: "dev.yaml"}, Addons: []addon.Addon{{Title: "controller", Own: true, Objects: objects}}}
	e := &engine.Env{Clients: &access.Clients{Cluster: &cluster.Model{Desired: desired}, Kube: &kube.Client{Interface: fake.NewClientset()}}}
	const want = "read the cloud controller's log: clusterctl kubectl dev.yaml -- logs --namespace cloud daemonset/ccm"
	if got := explainCloudAddon(t.Context(), e, "controller").Steps.String(); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
