package check_test

import (
	"context"
	"errors"
	"net"
	"testing"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"clusterctl/e2e/phasetest"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/clients/kube"
)

// TestAnAPIServerOfAHostThatLeftIsNamed while it runs: cp-9 was dead when it was removed, and power is back.
func TestAnAPIServerOfAHostThatLeftIsNamed(t *testing.T) {
	const says = "an API server at 192.0.2.19 is serving this cluster, but its host is not in the spec; "
	for _, c := range []struct {
		address, node string
		runs          bool
		want          string
	}{
		{"192.0.2.11", "", true, ""},
		{"192.0.2.19", "", false, ""}, // it has just been removed
		{"192.0.2.19", "", true, says + "shut down that machine"},
		{"192.0.2.19", "192.0.2.19", true, says + "shut down that machine, then delete its node: clusterctl kubectl spec.yaml -- delete node cp-9"},
	} {
		s := phasetest.NewStage(t)
		s.Fakes["cp-1"].HandleDial(func(_ context.Context, _, addr string) (net.Conn, error) {
			if !c.runs || addr != c.address+":6443" {
				return nil, errors.New("connection refused")
			}
			conn, _ := net.Pipe()
			return conn, nil
		})
		s.Env.Kube = &kube.Client{Interface: fake.NewClientset(
			&discoveryv1.EndpointSlice{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "kubernetes"}, Endpoints: []discoveryv1.Endpoint{{Addresses: []string{c.address}}}},
			&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "cp-9"}, Status: corev1.NodeStatus{Addresses: []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: c.node}}}},
		)}
		found, err := check.Strangers(t.Context(), s.Env)
		got := ""
		if all := errors.Join(found...); all != nil {
			got = all.Error()
		}
		if err != nil || got != c.want {
			t.Errorf("%+v: %q, error %v", c, got, err)
		}
	}
}
