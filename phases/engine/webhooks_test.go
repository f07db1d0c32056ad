package engine

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"clusterctl/phases/clients/kube"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/cluster"
	"clusterctl/provision/spec"
)

// TestAnErrorOfAWebhookSaysWhereItIsRegistered: case 55. Its service may have ready endpoints.
func TestAnErrorOfAWebhookSaysWhereItIsRegistered(t *testing.T) {
	api := fake.NewClientset(&admissionv1.ValidatingWebhookConfiguration{ObjectMeta: metav1.ObjectMeta{Name: "policy"}, Webhooks: []admissionv1.ValidatingWebhook{{
		Name: "all.example.com", ClientConfig: admissionv1.WebhookClientConfig{URL: new("https://192.0.2.7")},
		Rules: []admissionv1.RuleWithOperations{{Rule: admissionv1.Rule{APIGroups: []string{""}, Resources: []string{"nodes"}}}},
	}}})
	e := &Env{Clients: &access.Clients{Cluster: &cluster.Model{Desired: cluster.Desired{Spec: &spec.Cluster{Path: "dev.yaml"}}}, Kube: &kube.Client{Interface: api}}}
	refused := apierrors.NewInternalError(errors.New(`failed calling webhook "all.example.com": failed to call webhook: EOF`))
	err := e.blame(t.Context(), fmt.Errorf("cordon node w: %w", refused))
	want := "webhook all.example.com is defined in ValidatingWebhookConfiguration \"policy\"; make the backend (https://192.0.2.7) available again, or temporarily delete the webhook configuration: " +
		"clusterctl kubectl dev.yaml -- delete validatingwebhookconfiguration policy"
	if !errors.Is(err, refused) || !strings.HasSuffix(err.Error(), "EOF\n"+want) {
		t.Errorf("error %v, want %s", err, want)
	}
}
