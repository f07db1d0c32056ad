package gate

import (
	"context"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/engine"
	"clusterctl/provision/inventory"
)

// Serving holds when every etcd member and API server is healthy, as a unit or as a static pod.
func Serving(e *engine.Env) []health.Condition {
	return append(Quorum(e), EachControlPlane(e, APIServer)...)
}

// Proxy holds when kube-proxy on a node has written its rules, and has stayed healthy for a moment.
func Proxy(e *engine.Env, h inventory.Host) []health.Condition {
	out := proxyGates(e, h)
	for i := range out {
		out[i].Steady = steady
	}
	return out
}

// ControllerPods holds when the static pods of a host's controller manager and scheduler are ready. Their certificates
// are self-signed, so the kubelet's probes take the place of a request.
func ControllerPods(e *engine.Env, h inventory.Host) []health.Condition {
	var out []health.Condition
	for _, name := range []string{"kube-controller-manager", "kube-scheduler"} {
		out = append(out, health.Condition{Name: name + " pod ready", Host: h.Name, Timeout: nodeTimeout, Check: func(ctx context.Context) error {
			pod, err := e.Kube.CoreV1().Pods(metav1.NamespaceSystem).Get(ctx, name+"-"+h.Name, metav1.GetOptions{})
			if err != nil {
				return err
			}
			if !serves(*pod) {
				return fmt.Errorf("pod %s/%s is not ready", pod.Namespace, pod.Name)
			}
			return nil
		}})
	}
	return out
}

// Kubeadm holds when a cluster that kubeadm's components run is healthy. It needs none of clusterctl's files on the hosts.
func Kubeadm(e *engine.Env) []health.Condition {
	out := slices.Concat(Serving(e), EachControlPlane(e, ControllerPods))
	network, known := connected(e)
	for _, h := range e.Cluster.Nodes() {
		if out = append(out, proxyGates(e, h)...); !known {
			out = append(out, nodeReadyGate(e, h))
		}
	}
	if components.ServicesOf(e.Cluster.Spec.Spec.Network).Proxied {
		out = append(out, workloadGate(e, "kube-proxy", daemonSet, metav1.NamespaceSystem, "kube-proxy"))
	}
	return append(out, network...)
}

// leaseRelease is how long a controller that has lost its lease can try to release it. It reports health until it exits.
const leaseRelease = 10 * time.Second

// ControlPlaneAfterEtcdRestart is ControlPlane after each etcd member has restarted. With fewer than three members, that
// interrupts the renewal of leases, so the components must stay healthy until a controller without a lease has exited.
func ControlPlaneAfterEtcdRestart(e *engine.Env) []health.Condition {
	out := ControlPlane(e)
	if members := len(e.Cluster.EtcdHosts()); members == 1 || members == 2 {
		for i := range out {
			out[i].Steady = leaseRelease
		}
	}
	return out
}
