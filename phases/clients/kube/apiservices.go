package kube

import (
	"context"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/util/cert"
)

// DeadAPI is an APIService, the registration of an API that another program serves, which does not answer.
type DeadAPI struct {
	Name      string // v1beta1.metrics.k8s.io
	Since     time.Time
	Message   string // why, as the API server says
	Namespace string // of its Service
}

var apiServices = schema.GroupVersionResource{Group: "apiregistration.k8s.io", Version: "v1", Resource: "apiservices"}

// DeadAPIs lists the registrations whose API does not answer.
func (c *Client) DeadAPIs(ctx context.Context) ([]DeadAPI, error) {
	list, err := c.dynamic.Resource(apiServices).List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("cannot list APIServices: %w", err)
	}
	var out []DeadAPI
	for _, o := range list.Items {
		conditions, _, _ := unstructured.NestedSlice(o.Object, "status", "conditions")
		for _, c := range conditions {
			fields, _ := c.(map[string]any)
			if fields["type"] != "Available" || fields["status"] != string(metav1.ConditionFalse) {
				continue
			}
			since, _ := time.Parse(time.RFC3339, fmt.Sprint(fields["lastTransitionTime"]))
			namespace, _, _ := unstructured.NestedString(o.Object, "spec", "service", "namespace")
			out = append(out, DeadAPI{Name: o.GetName(), Namespace: namespace, Since: since, Message: fmt.Sprint(fields["message"])})
		}
	}
	return out, nil
}

// StuckNamespaces lists the namespaces whose deletion waits for an API that does not answer.
func (c *Client) StuckNamespaces(ctx context.Context) ([]string, error) {
	list, err := c.CoreV1().Namespaces().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("cannot list namespaces: %w", err)
	}
	var out []string
	for _, n := range list.Items {
		for _, cond := range n.Status.Conditions {
			if cond.Type == corev1.NamespaceDeletionDiscoveryFailure && cond.Status == corev1.ConditionTrue {
				out = append(out, n.Name)
			}
		}
	}
	return out, nil
}

// Deaf is an API that another program serves which does not take what API servers pass on to it.
type Deaf struct {
	Name      string // of the APIService: v1beta1.metrics.k8s.io
	Namespace string // of the program's Service,
	Selector  string // and how that finds its pods: k8s-app=metrics-server
}

// DeafAPIs asks every registered API, and lists those that refuse API servers: their programs read who signs for these only when
// they start. Of one that does not answer DeadAPIs tells.
func (c *Client) DeafAPIs(ctx context.Context) ([]Deaf, error) {
	list, err := c.dynamic.Resource(apiServices).List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("cannot list APIServices: %w", err)
	}
	var out []Deaf
	for _, o := range list.Items {
		of := func(path ...string) string {
			text, _, _ := unstructured.NestedString(o.Object, append([]string{"spec"}, path...)...)
			return text
		}
		service := of("service", "name")
		if service == "" {
			continue // an API server's own
		}
		err := c.Discovery().RESTClient().Get().AbsPath("/apis", of("group"), of("version")).Do(ctx).Error()
		if !apierrors.IsUnauthorized(err) && !apierrors.IsForbidden(err) {
			continue
		}
		deaf := Deaf{Name: o.GetName(), Namespace: of("service", "namespace")}
		if s, err := c.CoreV1().Services(deaf.Namespace).Get(ctx, service, metav1.GetOptions{}); err == nil {
			deaf.Selector = labels.Set(s.Spec.Selector).String()
		}
		out = append(out, deaf)
	}
	return out, nil
}

// trusting are the registrations that say by whom a server's certificate must be signed.
var trusting = []schema.GroupVersionResource{
	{Group: "admissionregistration.k8s.io", Version: "v1", Resource: "validatingwebhookconfigurations"},
	{Group: "admissionregistration.k8s.io", Version: "v1", Resource: "mutatingwebhookconfigurations"},
	apiServices, definitions,
}

// Trusting lists the registrations of webhooks and APIs whose caBundle has one of the former authorities and none of the
// present ones, as PEM.
func (c *Client) Trusting(ctx context.Context, former, present []byte) ([]string, error) {
	var out []string
	for _, resource := range trusting {
		list, err := c.dynamic.Resource(resource).List(ctx, metav1.ListOptions{})
		if err != nil {
			return nil, fmt.Errorf("cannot list %s: %w", resource.Resource, err)
		}
		for _, o := range list.Items {
			if slices.ContainsFunc(bundles(o.Object), func(b []byte) bool { return overlap(b, former) && !overlap(b, present) }) {
				out = append(out, o.GetKind()+" "+o.GetName())
			}
		}
	}
	return out, nil
}

// bundles returns every caBundle in an object.
func bundles(in any) (out [][]byte) {
	switch in := in.(type) {
	case []any:
		for _, v := range in {
			out = append(out, bundles(v)...)
		}
	case map[string]any:
		for _, v := range in {
			out = append(out, bundles(v)...)
		}
		text, _ := in["caBundle"].(string)
		if b, err := base64.StdEncoding.DecodeString(text); err == nil && len(b) > 0 {
			out = append(out, b)
		}
	}
	return out
}

// overlap reports whether two PEM texts have a certificate in common.
func overlap(a, b []byte) bool {
	one, _ := cert.ParseCertsPEM(a) // what is none has nothing in common
	other, _ := cert.ParseCertsPEM(b)
	return slices.ContainsFunc(one, func(c *x509.Certificate) bool { return slices.ContainsFunc(other, c.Equal) })
}
