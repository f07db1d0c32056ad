package kube

import (
	"context"
	"errors"
	"fmt"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"clusterctl/components/resource"
)

// Refuses begins the Detail of an object that the API rejected in a dry run.
const Refuses = "rejected by the API server: "

// refusal is the fact of an object that is not there: why the API would not take it; nil: it would, or nobody can tell yet.
// defined are the kinds of definitions that come before.
func (c *Client) refusal(ctx context.Context, m resource.Manifest, missing error, defined map[string]bool) *resource.Fact {
	if meta.IsNoMatchError(missing) {
		if kind := m.Object.GroupVersionKind().GroupKind().String(); !defined[kind] {
			return &resource.Fact{Rejected: true, Detail: "unknown kind " + kind + ", so this will fail unless its CRD is installed first"}
		}
		return nil
	}
	if _, err := c.apply(ctx, marked(m.Object, nil), managerOf(m, nil), []string{metav1.DryRunAll}); isWrong(err) {
		return &resource.Fact{Rejected: true, Detail: Refuses + strings.TrimPrefix(Discreet(m, err).Error(), Refuses)}
	}
	return nil
}

// isWrong reports whether the API refuses an object for what is in it, and not for what is around it.
func isWrong(err error) bool { return apierrors.IsInvalid(err) || apierrors.IsBadRequest(err) }

// definedBy returns the kinds that definitions among resources have.
func definedBy(want []resource.Resource) map[string]bool {
	out := map[string]bool{}
	for _, w := range want {
		m, ok := w.(resource.Manifest)
		if !ok || m.Object.GetKind() != "CustomResourceDefinition" {
			continue
		}
		group, _, _ := unstructured.NestedString(m.Object.Object, "spec", "group")
		kind, _, _ := unstructured.NestedString(m.Object.Object, "spec", "names", "kind")
		out[kind+"."+group] = true
	}
	return out
}

// Discreet returns why the API refuses an object, without its words where a field may hold a secret value: they quote it.
func Discreet(m resource.Manifest, err error) error {
	status, refused := errors.AsType[*apierrors.StatusError](err)
	if !m.Private || !refused {
		return err
	}
	var fields []string
	if details := status.ErrStatus.Details; details != nil {
		for _, c := range details.Causes {
			fields = append(fields, c.Field)
		}
	}
	return fmt.Errorf("rejected by the API server: %s %s (details hidden: they may contain a secret value)", status.ErrStatus.Reason, strings.Join(fields, ", "))
}
