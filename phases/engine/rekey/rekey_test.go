package rekey

import (
	"crypto"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"
	"k8s.io/client-go/util/keyutil"

	"clusterctl/phases/clients/kube"
	"clusterctl/phases/storage/state"
	"clusterctl/pki"
	"clusterctl/provision/event"
	"clusterctl/provision/spec"
)

// newRotator returns a Rotator for a cluster that has keys and no hosts.
func newRotator(t *testing.T) *Rotator {
	t.Helper()
	dir := state.Open(filepath.Join(t.TempDir(), "dev.yaml"), "dev")
	keys, err := pki.New(pki.Options{Cluster: "dev"}, time.Now(), rand.Reader)
	if err == nil {
		err = dir.SaveSecrets(keys)
	}
	if err != nil {
		t.Fatal(err)
	}
	return &Rotator{Spec: &spec.Cluster{Path: "dev.yaml"}, State: dir}
}

func TestWarningNamesTheCommandThatDropsThePreviousCA(t *testing.T) {
	o, warning := newRotator(t), ""
	o.Progress = func() (event.Sink, func()) {
		return event.Func(func(e event.Event) { warning = e.Message() }), func() {}
	}
	err := o.leftToDrop(pki.Material(pki.ClusterCA))
	if err != nil || !strings.HasSuffix(warning, "after all old kubeconfigs are replaced, run: clusterctl certs rotate dev.yaml --ca cluster --drop-previous") {
		t.Errorf("warning %q, error %v", warning, err)
	}
}

// TestARotationThatAnotherRunTakesBackIsNotWaitedFor.
func TestARotationThatAnotherRunTakesBackIsNotWaitedFor(t *testing.T) {
	o := newRotator(t)
	if err := o.overtaken(t.Context()); err == nil || !strings.HasSuffix(err.Error(), "; check the rotation's progress: clusterctl status "+o.Spec.Path) {
		t.Errorf("it was taken back: %v", err)
	}
	s, _, err := o.State.Secrets()
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(s.Introduce(pki.Material(pki.ClusterCA), pki.Algorithm(o.Spec.Spec.PKI.Algorithm), time.Now(), rand.Reader), o.State.SaveSecrets(s)); err != nil {
		t.Fatal(err)
	}
	if err := o.overtaken(t.Context()); err != nil {
		t.Errorf("it continues: %v", err)
	}
}

// TestPodsThatNobodyReplacesStopTheRotation before an API server shows what they may not trust.
func TestPodsThatNobodyReplacesStopTheRotation(t *testing.T) {
	web, alone := kube.Workload{Kind: "Deployment", Namespace: "shop", Name: "web"}, kube.Workload{Kind: "Pod", Namespace: "shop", Name: "alone"}
	err := distrust("dev.yaml", []kube.Workload{web, alone})
	if want := "deployment shop/web, pod shop/alone; restart them yourself and run the same command again, or add --restart-pods: clusterctl certs rotate dev.yaml --ca cluster --restart-pods"; err == nil || !strings.HasSuffix(err.Error(), want) {
		t.Errorf("error %v", err)
	}
	if err := unreplaced("dev.yaml", []kube.Workload{web}); !strings.HasSuffix(err.Error(), "; if a rollout is stuck, diagnose it: clusterctl doctor dev.yaml --for deployment/shop/web") {
		t.Errorf("while they are replaced: %v", err)
	}
	set := fake.NewClientset(&appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web"}})
	err = restartPods(t.Context(), &kube.Client{Interface: set}, []kube.Workload{web, alone})
	if err == nil || !strings.HasSuffix(err.Error(), "pod shop/alone; delete those pods or wait for them to finish, then run the same command again") {
		t.Errorf("error %v", err)
	}
	d, err := set.AppsV1().Deployments("shop").Get(t.Context(), "web", metav1.GetOptions{})
	if err != nil || len(d.Spec.Template.Annotations) != 1 {
		t.Errorf("the deployment's pods are not replaced: %+v, %v", d.Spec.Template, err)
	}
}

// TestTokensOfPodsEndBeforeTheirKey, unless somebody says that they may not.
func TestTokensOfPodsEndBeforeTheirKey(t *testing.T) {
	o := newRotator(t)
	stored, _, err := o.State.Secrets()
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	if err := errors.Join(stored.Introduce(pki.ServiceAccountKeys, "", now, rand.Reader), stored.Promote(pki.ServiceAccountKeys, now), o.State.SaveSecrets(stored)); err != nil {
		t.Fatal(err)
	}
	if err := o.tokensEnded(now.Add(2 * time.Hour)); err != nil {
		t.Error(err)
	}
	if err = o.tokensEnded(now.Add(50 * time.Minute)); err == nil {
		t.Fatal("pods have tokens of the former key still")
	}
	if !strings.HasSuffix(err.Error(), "; run the same command after that time, or pass --immediate to invalidate the tokens now") {
		t.Errorf("error %v", err)
	}
}

// TestTokensInSecretsDoNotEndUnseen: nobody makes them again as long as there are any.
func TestTokensInSecretsDoNotEndUnseen(t *testing.T) {
	s, err := pki.New(pki.Options{Cluster: "dev"}, time.Now(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	token := func(name string) *corev1.Secret {
		key, err := keyutil.ParsePrivateKeyPEM(s.ServiceAccount().KeyPEM.Reveal())
		if err != nil {
			t.Fatal(err)
		}
		public, err := x509.MarshalPKIXPublicKey(key.(crypto.Signer).Public())
		if err != nil {
			t.Fatal(err)
		}
		id := sha256.Sum256(public)
		head := base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"ES256","kid":"` + base64.RawURLEncoding.EncodeToString(id[:]) + `"}`))
		return &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "ci", Name: name}, Type: corev1.SecretTypeServiceAccountToken,
			Data: map[string][]byte{"token": []byte(head + ".e30.x")}}
	}
	former := token("deployer")
	if err := errors.Join(s.Introduce(pki.ServiceAccountKeys, "", time.Now(), rand.Reader), s.Promote(pki.ServiceAccountKeys, time.Now())); err != nil {
		t.Fatal(err)
	}
	present := token("monitor")
	err = tokensKept(t.Context(), &kube.Client{Interface: fake.NewClientset(former, present)}, s, "dev.yaml")
	if err == nil || !strings.Contains(err.Error(), "in these Secrets: ci/deployer; clear each token so that Kubernetes reissues it with the new key, then redistribute it: clusterctl kubectl dev.yaml -- patch secret ") ||
		!strings.HasSuffix(err.Error(), "to drop the key anyway, add --immediate") {
		t.Errorf("error %v", err)
	}
	if err := tokensKept(t.Context(), &kube.Client{Interface: fake.NewClientset(present)}, s, "dev.yaml"); err != nil || s.Stage(pki.ServiceAccountKeys) != pki.Switched {
		t.Errorf("with tokens of the present key alone: %v, stage %q", err, s.Stage(pki.ServiceAccountKeys))
	}
}

// TestWhoDoesNotTrustTheNewAuthorityIsNamed with the command that helps, once for several APIs of one program.
func TestWhoDoesNotTrustTheNewAuthorityIsNamed(t *testing.T) {
	metrics := kube.Deaf{Name: "v1beta1.metrics.k8s.io", Namespace: "kube-system", Selector: "k8s-app=metrics-server"}
	other := metrics
	other.Name = "v1beta2.metrics.k8s.io"
	const want = "the backends of these APIServices do not trust the new front proxy CA: v1beta1.metrics.k8s.io, v1beta2.metrics.k8s.io; " +
		"restart the backend: clusterctl kubectl dev.yaml -- rollout restart deployments -n kube-system -l k8s-app=metrics-server"
	if err := deafError("dev.yaml", []kube.Deaf{metrics, other}); err.Error() != want {
		t.Errorf("%v, want %s", err, want)
	}
	if text := formerAlone("dev.yaml", []string{"APIService v1.shop"}).String(); !strings.Contains(text, "missing from the caBundle of APIService/v1.shop; "+
		"add it, or calls to the backend will fail once the backend uses a certificate from the new CA; to print the new CA: clusterctl kubectl dev.yaml -- get configmap kube-root-ca.crt -o yaml") {
		t.Error(text)
	}
}
