package engine

import (
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"clusterctl/components/resource"
	"clusterctl/phases/cluster"
	"clusterctl/phases/kube"
	"clusterctl/pki"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// TestObjectsOfAnAPIThatIsDownAreUnknownOnceEtcdHasData, and absent before.
func TestObjectsOfAnAPIThatIsDownAreUnknownOnceEtcdHasData(t *testing.T) {
	inv := inventory.Inventory{Hosts: []inventory.Host{{Name: "cp", Role: inventory.ControlPlane}}}
	secrets, err := pki.New(pki.Options{Cluster: "dev"}, time.Now(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	e := &Env{Cluster: &cluster.Cluster{Wanted: cluster.Wanted{Spec: &spec.Cluster{}, Inventory: inv, Secrets: secrets}}}
	node, data := resource.Node{Host: "cp"}, resource.Aside{Host: "cp"}.Key()
	for _, fact := range []resource.Fact{resource.Gone(), resource.Present("")} {
		out := cluster.Observed{Facts: resource.Facts{data: fact}, Errors: map[string]error{}}
		if err := observeAPI(t.Context(), e, &out, []resource.Resource{node}, false); err != nil {
			t.Fatal(err)
		}
		founded := fact != resource.Gone()
		if out.Facts[node.Key()].Unknown != founded || (out.APIError != nil) != founded {
			t.Errorf("data %v: fact %+v, errors %v", founded, out.Facts[node.Key()], out.Errors)
		}
	}
	runs := resource.Key{Host: "cp", Kind: resource.KindUnit, Name: "kube-apiserver.service"}
	out := cluster.Observed{Facts: resource.Facts{data: resource.Present(""), runs: {Active: true}}, Errors: map[string]error{}}
	if err := observeAPI(t.Context(), e, &out, []resource.Resource{node}, true); err != nil { // e has no client that could ask
		t.Fatal(err)
	}
	if got := out.APIError; got == nil || got.Error() != "the Kubernetes API is unavailable: etcd has no quorum" || !out.Facts[node.Key()].Unknown {
		t.Errorf("without a quorum: fact %+v, errors %v", out.Facts[node.Key()], out.Errors)
	}
}

// TestAnErrorOfAWebhookSaysWhereItIsRegistered: case 55. Its service may have ready endpoints.
func TestAnErrorOfAWebhookSaysWhereItIsRegistered(t *testing.T) {
	api := fake.NewClientset(&admissionv1.ValidatingWebhookConfiguration{ObjectMeta: metav1.ObjectMeta{Name: "policy"}, Webhooks: []admissionv1.ValidatingWebhook{{
		Name: "all.example.com", ClientConfig: admissionv1.WebhookClientConfig{URL: new("https://192.0.2.7")},
		Rules: []admissionv1.RuleWithOperations{{Rule: admissionv1.Rule{APIGroups: []string{""}, Resources: []string{"nodes"}}}},
	}}})
	e := &Env{Cluster: &cluster.Cluster{Wanted: cluster.Wanted{Spec: &spec.Cluster{Path: "dev.yaml"}}}, Kube: &kube.Client{Interface: api}}
	refused := apierrors.NewInternalError(errors.New(`failed calling webhook "all.example.com": failed to call webhook: EOF`))
	err := e.blame(t.Context(), fmt.Errorf("cordon node w: %w", refused))
	want := "webhook all.example.com is defined in ValidatingWebhookConfiguration \"policy\"; make the backend (https://192.0.2.7) available again, or temporarily delete the webhook configuration: " +
		"clusterctl kubectl dev.yaml -- delete validatingwebhookconfiguration policy"
	if !errors.Is(err, refused) || !strings.HasSuffix(err.Error(), "EOF\n"+want) {
		t.Errorf("error %v, want %s", err, want)
	}
}
