package kube

import (
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"clusterctl/components/resource"
	"clusterctl/provision/remedy"
)

// podSettingsHint names the fields of the spec that would keep what someone else has changed in a bundled add-on.
// applied is the live object after an apply. The hint is empty if there is no such change.
func podSettingsHint(m resource.Manifest, live, applied *unstructured.Unstructured) string {
	var have, want appsv1.Deployment // A DaemonSet has the same template.
	convert := runtime.DefaultUnstructuredConverter.FromUnstructured
	if m.PodSettings == "" || convert(live.Object, &have) != nil || convert(applied.Object, &want) != nil {
		return ""
	}
	from, to := have.Spec.Template.Spec, want.Spec.Template.Spec
	var fields []string
	for name, equal := range map[string]bool{
		"resources":    equality.Semantic.DeepEqual(from.Containers[0].Resources, to.Containers[0].Resources),
		"nodeSelector": equality.Semantic.DeepEqual(from.NodeSelector, to.NodeSelector),
		"tolerations":  equality.Semantic.DeepEqual(from.Tolerations, to.Tolerations),
	} {
		if !equal && slices.ContainsFunc(live.GetManagedFields(), func(f metav1.ManagedFieldsEntry) bool {
			return f.Manager != FieldManager && f.FieldsV1 != nil && strings.Contains(f.FieldsV1.String(), fmt.Sprintf("%q", "f:"+name))
		}) {
			fields = append(fields, m.PodSettings+"."+name)
		}
	}
	if slices.Sort(fields); len(fields) == 0 {
		return ""
	}
	return remedy.Do("to keep the change that was made to %s outside the spec, set %s", m.Title(), strings.Join(fields, " and ")).String()
}
