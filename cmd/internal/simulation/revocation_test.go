package simulation

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"clusterctl/e2e/history"
	"clusterctl/e2e/world"
	"clusterctl/phases/storage/state"
	"clusterctl/pki"
)

const revokeKubeconfig = "certs revoke --leaked kubeconfig --yes"

func (s *site) keyIDs(m pki.Material) []string { return s.keys(state.Sealed{}).KeyIDs(m) }

// requireReplaced requires that a material has one key, which is not among the leaked ones.
func (s *site) requireReplaced(m pki.Material, leaked *pki.Secrets) {
	s.t.Helper()
	if now := s.keyIDs(m); len(now) != 1 || slices.Contains(leaked.KeyIDs(m), now[0]) {
		s.t.Errorf("%s: the trusted keys are %q, and the leaked ones %q", m, now, leaked.KeyIDs(m))
	}
}

func TestTenantsCannotStopARevocation(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		const clusterCA = pki.Material(pki.ClusterCA)
		s.reach("cp-1 w-1")
		api := s.api("cp-1")
		must(t, history.Deploy(t.Context(), api, "default", "web", 2))
		_, err := api.AppsV1().StatefulSets("default").Create(t.Context(), &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Name: "stuck"}}, metav1.CreateOptions{})
		must(t, err) // The world never rolls a StatefulSet.
		for name, owner := range map[string]string{"alone": "", "backup": "Job", "stuck": "StatefulSet"} {
			_, err := api.CoreV1().Pods("default").Create(t.Context(), history.PodWithCA(name, "web", owner), metav1.CreateOptions{})
			must(t, err)
		}
		s.Pass(time.Minute)
		s.exits(0, "certs rotate --ca cluster --yes")
		s.exits(3, "certs rotate --ca cluster --restart-pods --yes", "cannot automatically restart pods that have no controller or run to completion")

		leaked := s.keys(state.Sealed{})
		s.exits(3, "certs revoke --leaked kubeconfig", "API access for pods that do not restart in time, used by pod default/alone, pod default/backup")
		s.exits(0, revokeKubeconfig, "may have lost access to the API: default/alone, default/backup, default/stuck; restart those that use the API")
		s.requireReplaced(clusterCA, leaked)
		s.exits(0, "plan --detailed-exitcode")

		_, err = s.api("cp-1").CoreV1().ConfigMaps("default").Patch(t.Context(), "kube-root-ca.crt", types.MergePatchType, []byte(`{"immutable":true}`), metav1.PatchOptions{})
		must(t, err)
		leaked, pods := s.keys(state.Sealed{}), s.tenantPods()
		s.exits(0, revokeKubeconfig, "used by pod default/alone, pod default/backup, pod default/stuck, pod default/web-", "API: default/"+strings.Join(pods, ", default/"),
			"have Kubernetes recreate the namespace's outdated CA: clusterctl kubectl cluster.yaml -- delete configmap kube-root-ca.crt -n default; then delete all of these pods together")
		s.requireReplaced(clusterCA, leaked)
		if now := s.tenantPods(); !slices.Equal(now, pods) {
			t.Errorf("pods were restarted without the new CA: %q, then %q", pods, now)
		}
	})
}

// killRevocationAt kills a revocation early in the run that takes the cluster CA to a stage.
func (s *site) killRevocationAt(stage pki.Stage) {
	s.t.Helper()
	reached := func() bool { return s.keys(state.Sealed{}).Stage(pki.Material(pki.ClusterCA)) == stage }
	var mu sync.Mutex
	kill, steps := &history.Interruption{}, 0
	s.watch = func(string) {
		mu.Lock()
		defer mu.Unlock()
		if steps++; kill.After == 0 && reached() {
			kill.After = steps + 2
		}
	}
	r := s.run(revokeKubeconfig, kill)
	if s.watch = nil; r.Code != history.Killed || !reached() {
		s.t.Fatalf("exit code %d in the run that would be killed at the stage %q:\n%s", r.Code, stage, tail(r))
	}
}

func TestRetryResumesTheSameRevocation(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		const clusterCA = pki.Material(pki.ClusterCA)
		s.reach("cp-1 w-1")
		leaked := s.keys(state.Sealed{})
		var created []string
		for _, stage := range []pki.Stage{pki.Introduced, pki.Switched, pki.Dropped} {
			s.killRevocationAt(stage)
			ids := s.keyIDs(clusterCA)
			created = append(created, ids[len(ids)-1])
		}
		s.exits(0, revokeKubeconfig, "resuming the unfinished revocation", "if a credential has leaked since it started, run the command again after it has succeeded")
		s.requireReplaced(clusterCA, leaked)
		if !slices.Equal(slices.Compact(created), s.keyIDs(clusterCA)) {
			t.Errorf("the attempts created the CAs %q, and the last one has %q", created, s.keyIDs(clusterCA))
		}
		leaked = s.keys(state.Sealed{})
		requireUnsaid(t, s.exits(0, revokeKubeconfig), "resuming the unfinished revocation")
		s.requireReplaced(clusterCA, leaked)
	})
}

func TestSecretThatCannotBeRewrittenKeepsOnlyTheEncryptionKey(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		const revoke = "certs revoke --leaked control-plane --yes"
		s.reach("cp-1")
		_, err := s.api("cp-1").CoreV1().Secrets("default").Create(t.Context(), &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "guarded"}}, metav1.CreateOptions{})
		must(t, err)
		leaked := s.keys(state.Sealed{})
		s.SetConditions(world.Conditions{Failures: map[string]int{"/api/v1/namespaces/default/secrets/guarded": 1000}, Failure: errors.New("denied by a webhook")})
		s.exits(1, revoke, "the leaked CAs and signing keys are no longer trusted, but the encryption key is not replaced yet", "default/guarded")
		for _, m := range []pki.Material{pki.Material(pki.ClusterCA), pki.Material(pki.EtcdCA), pki.Material(pki.FrontProxyCA), pki.ServiceAccountKeys} {
			s.requireReplaced(m, leaked)
		}
		stopped := s.keys(state.Sealed{})
		if ids := stopped.KeyIDs(pki.EncryptionKeys); len(ids) != 2 {
			t.Errorf("the encryption keys are %q", ids)
		}
		s.exits(1, "status", "finish the revocation")

		s.SetConditions(world.Conditions{})
		s.exits(0, revoke)
		s.requireReplaced(pki.EncryptionKeys, leaked)
		if m := pki.Material(pki.ClusterCA); !slices.Equal(s.keyIDs(m), stopped.KeyIDs(m)) {
			t.Error("the retry replaced the cluster CA again")
		}
		s.exits(0, "status")
	})
}
