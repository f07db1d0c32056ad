package check

import (
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"

	"clusterctl/components/resource"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/cluster"
	"clusterctl/provision/spec"
)

func cniEnv(n spec.Network, objects ...runtime.Object) *engine.Env {
	s := &spec.Cluster{Spec: spec.Spec{Network: n}}
	e := &engine.Env{Clients: &access.Clients{}}
	e.Cluster, e.Kube = &cluster.Model{Desired: cluster.Desired{Spec: s}}, &kube.Client{Interface: fake.NewClientset(objects...)}
	return e
}

func TestCNIRemovalIsRefused(t *testing.T) {
	custom := &appsv1.DaemonSet{ObjectMeta: metav1.ObjectMeta{Namespace: "net", Name: "agent"}}
	calico := &appsv1.DaemonSet{ObjectMeta: metav1.ObjectMeta{Namespace: "calico-system", Name: "calico-node",
		OwnerReferences: []metav1.OwnerReference{{APIVersion: "operator.tigera.io/v1", Kind: "Installation", Name: "default"}}}}
	named := spec.Network{CNI: "none", DaemonSet: "net/agent"}
	for name, c := range map[string]struct {
		network       spec.Network
		live          *appsv1.DaemonSet
		deleted, want string
	}{
		"another object":  {named, custom, "DaemonSet.apps/net/other", ""},
		"already deleted": {named, calico, "DaemonSet.apps/net/agent", ""},
		"same preset":     {spec.Network{CNI: "calico"}, calico, "ConfigMap/net/other", ""},
		"the DaemonSet":   {named, custom, "DaemonSet.apps/net/agent", "the spec no longer has DaemonSet net/agent, but pods depend on the CNI in DaemonSet net/agent"},
		"its owner":       {spec.Network{CNI: "none"}, calico, "Installation.operator.tigera.io//default", "the spec no longer has Installation default"},
		"another preset":  {spec.Network{CNI: "cilium"}, calico, "ConfigMap/net/other", "spec.network.cni is cilium, but pods depend on the CNI in DaemonSet calico-system/calico-node"},
	} {
		found, err := judgeCNI(t.Context(), cniEnv(c.network, c.live), []resource.NoObject{{Name: c.deleted}})
		if err != nil || (len(found) == 0) != (c.want == "") {
			t.Fatalf("%s: got %v, error %v", name, found, err)
		}
		if c.want != "" && (!strings.Contains(found[0].Text(), c.want) || !strings.HasSuffix(found[0].Text(),
			"; to keep the pods running, revert spec.network and the CNI's add-on; to replace the CNI, which terminates all pods, see docs/guides/cni.md")) {
			t.Errorf("%s: got %q, want %q", name, found[0].Text(), c.want)
		}
	}
}

func TestCNIAddressesOutsideThePodRangeAreReported(t *testing.T) {
	for address, want := range map[string]int{"10.244.3.4": 0, "192.168.3.4": 1} {
		pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Name: "coredns-x", Labels: map[string]string{"k8s-app": "kube-dns"}},
			Status: corev1.PodStatus{PodIPs: []corev1.PodIP{{IP: address}}}}
		found := podRange(t.Context(), cniEnv(spec.Network{CNI: "none", PodCIDR: "10.244.0.0/16"}, pod))
		if len(found) != want || want > 0 && !strings.HasSuffix(found[0].Text(), "; set the CNI's address pool to spec.network.podCIDR") {
			t.Errorf("%s: got %v, want %d findings", address, found, want)
		}
	}
}
