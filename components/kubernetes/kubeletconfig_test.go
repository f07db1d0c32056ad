package kubernetes

import (
	"strings"
	"testing"
	"time"

	"clusterctl/components"
	"clusterctl/components/release"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

func TestKubeletConfigOfAPoolOverridesTheClusters(t *testing.T) {
	n := node(t, inventory.Worker, func(s *spec.Cluster) {
		s.Spec.Kubernetes.KubeletConfig = map[string]any{"maxPods": 50, "evictionHard": map[string]string{"memory.available": "1Gi"}}
		s.Spec.ControlPlane.KubeletConfig = map[string]any{"maxPods": 20}
		s.Spec.Workers = []spec.WorkerPool{{Name: "default", KubeletConfig: map[string]any{
			"maxPods": 200, "evictionHard": map[string]string{"nodefs.available": "5%"}, "cpuManagerPolicy": "static", "reservedSystemCPUs": "0",
		}}}
	})
	got, err := mergedKubeletConfiguration(n)
	if err != nil || got.MaxPods != 200 || got.EvictionHard["memory.available"] != "1Gi" || got.EvictionHard["nodefs.available"] != "5%" ||
		!*got.MergeDefaultEvictionSettings || !*got.SeccompDefault {
		t.Errorf("worker: %+v, %v", got, err)
	}
	if pinning := Pinning(KubeletArgs(n)); pinning != "cpu-manager-policy=static kube-reserved=cpu=50m,memory=192Mi reserved-cpus=0 system-reserved=cpu=50m,memory=128Mi" {
		t.Errorf("pinning = %q", pinning)
	}
	n.Host.Role, n.Host.Pool = inventory.ControlPlane, ""
	if got, err := mergedKubeletConfiguration(n); err != nil || got.MaxPods != 20 {
		t.Errorf("control plane: maxPods %d, %v", got.MaxPods, err)
	}
}

func TestGracefulShutdownIsTheDefault(t *testing.T) {
	for _, tt := range []struct {
		config map[string]any
		want   time.Duration
	}{
		{map[string]any{"shutdownGracePeriod": "6s"}, 6 * time.Second},
		{nil, 30 * time.Second},
		{map[string]any{"shutdownGracePeriod": "0s"}, 0},
		{map[string]any{"featureGates": map[string]bool{"GracefulNodeShutdown": false}}, 0},
	} {
		n := node(t, inventory.Worker, func(s *spec.Cluster) { s.Spec.Kubernetes.KubeletConfig = tt.config })
		got, err := mergedKubeletConfiguration(n)
		if err != nil || got.ShutdownGracePeriod.Duration != tt.want || got.ShutdownGracePeriodCriticalPods.Duration != tt.want/3 || (shutdownFiles("a", got) == nil) != (tt.want == 0) {
			t.Errorf("%+v: got %v and %v, %v", tt, got.ShutdownGracePeriod, got.ShutdownGracePeriodCriticalPods, err)
		}
	}
}

func TestAuditPolicyIsValidated(t *testing.T) {
	const valid = "apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{level: None, verbs: [get]}]\n"
	if err := CheckAuditPolicy([]byte(valid)); err != nil {
		t.Error(err)
	}
	for from, to := range map[string]string{"None": "Nothing", "verbs": "verb", "Policy": "Pod", "{level: None, verbs: [get]}": ""} {
		if CheckAuditPolicy([]byte(strings.Replace(valid, from, to, 1))) == nil {
			t.Errorf("accepted %q in place of %q", to, from)
		}
	}
}

func TestAuditPolicyWildcardGroupRequires136(t *testing.T) {
	const refusal = `rules[1] uses the group "*", which requires Kubernetes 1.36 or later; list the API groups by name`
	for _, tt := range []struct {
		version, group string
		refused        bool
	}{{"v1.35.12", "*", true}, {"v1.35.12", "apps", false}, {"v1.36.8", "*", false}} {
		n := components.Node{Spec: &spec.Cluster{}, Release: release.Release{Kubernetes: tt.version}, Texts: components.Texts{
			{Path: "audit.yaml"}: []byte("rules: [{level: None, verbs: [get]}, {level: Metadata, resources: [{group: '" + tt.group + "'}]}]\n"),
		}}
		n.Spec.Spec.Kubernetes.AuditPolicyPath = "audit.yaml"
		if _, err := auditFile(n); (err != nil) != tt.refused || err != nil && !strings.HasSuffix(err.Error(), refusal) {
			t.Errorf("%+v: %v", tt, err)
		}
	}
}
