package gate_test

import (
	"context"
	"errors"
	"maps"
	"net"
	"slices"
	"strings"
	"syscall"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"

	"clusterctl/e2e/hosttest"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/phases/engine/gate"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

// silent returns the hands for a cluster of a control plane and a worker, from where nothing answers. Its API has these objects.
func silent(t *testing.T, lines string, objects ...runtime.Object) *engine.Env {
	t.Helper()
	s, inv := phasetest.Parse(t, phasetest.SSHSpec("v1.37.4", 1, 1, lines))
	e, err := engine.NewEnv(phasetest.ValueOf(t, s, inv, phasetest.NewSecrets(t)), host.NewPool(inv, func(h inventory.Host) host.Host { return hosttest.NewFake(h.Name) }), phases.Up())
	if err != nil {
		t.Fatal(err)
	}
	e.Kube = &kube.Client{Interface: fake.NewClientset(objects...)}
	return e
}

// TestHostPortsWhoseRulesWereFlushedAreNamed: they are written when a pod is made, so it takes another pod.
func TestHostPortsWhoseRulesWereFlushedAreNamed(t *testing.T) {
	traefik := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Name: "traefik-x", Labels: map[string]string{"app": "traefik"}},
		Spec:   corev1.PodSpec{NodeName: "worker-1", Containers: []corev1.Container{{Ports: []corev1.ContainerPort{{ContainerPort: 80, HostPort: 80}, {ContainerPort: 8080}}}}},
		Status: corev1.PodStatus{Phase: corev1.PodRunning}}
	for lines, want := range map[string]int{"": 0, "  addons: {ingress: traefik}\n": 1} {
		faults, err := gate.AskNetwork(t.Context(), silent(t, lines, traefik), 2)
		if err != nil {
			t.Fatal(err)
		}
		got := 0
		for name, errs := range faults {
			text := errors.Join(errs...).Error()
			if strings.Contains(text, "traefik at ") {
				got++
			}
			if want == 1 && name == "worker-1" && (!strings.Contains(text, "traefik at 198.18.0.1:80: ") || !strings.HasSuffix(text,
				"; restart traefik to reopen the port: clusterctl kubectl spec.yaml -- rollout restart -n kube-system daemonset/traefik")) {
				t.Errorf("%s: %s", name, text)
			}
		}
		if got != want {
			t.Errorf("%q: named on %d hosts, want %d: %v", lines, got, want, faults)
		}
	}
}

// TestKubeletsThatAPIServersDoNotReachAreNamed, and by a control plane alone.
func TestKubeletsThatAPIServersDoNotReachAreNamed(t *testing.T) {
	s, inv := phasetest.Parse(t, phasetest.SSHSpec("v1.37.4", 3, 2, ""))
	e, err := engine.NewEnv(phasetest.ValueOf(t, s, inv, phasetest.NewSecrets(t)), host.NewPool(inv, func(h inventory.Host) host.Host {
		f := hosttest.NewFake(h.Name)
		f.HandleDial(func(context.Context, string, string) (net.Conn, error) { return nil, syscall.EHOSTUNREACH })
		return f
	}), phases.Up())
	if err != nil {
		t.Fatal(err)
	}
	e.Kube = &kube.Client{Interface: fake.NewClientset()}
	faults, err := gate.AskNetwork(t.Context(), e, 5)
	if err != nil {
		t.Fatal(err)
	}
	var told []string
	for _, name := range slices.Sorted(maps.Keys(faults)) {
		for _, err := range faults[name] {
			if text, ok := strings.CutPrefix(err.Error(), "cannot reach the kubelet on "); ok {
				told = append(told, name+" to "+strings.Split(text, " ")[0])
			}
		}
	}
	if want := []string{"cp-1 to cp-3", "cp-1 to worker-1", "cp-2 to cp-1", "cp-2 to worker-1", "cp-3 to cp-2", "cp-3 to worker-2"}; !slices.Equal(told, want) {
		t.Errorf("%q, want %q", told, want)
	}
}
