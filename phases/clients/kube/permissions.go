package kube

import (
	"slices"
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"clusterctl/provision/prose"
)

// permissionChanges describes what a Role or a ClusterRole gains and loses. It returns "" for any other object.
func permissionChanges(live, again *unstructured.Unstructured) string {
	if live.GroupVersionKind().Group != rbacv1.GroupName {
		return ""
	}
	have, want := permissions(live), permissions(again)
	var out []string
	describe := func(verb string, list, other []string) {
		only := slices.DeleteFunc(slices.Clone(list), func(p string) bool { return slices.Contains(other, p) })
		if len(only) > 0 {
			out = append(out, verb+" "+prose.AtMost(20, only))
		}
	}
	describe("gains", want, have)
	describe("loses", have, want)
	return strings.Join(out, "; ")
}

// permissions returns the verbs of each resource and URL in the rules of a role, such as "get/list secrets".
func permissions(o *unstructured.Unstructured) (out []string) {
	var role rbacv1.ClusterRole
	_ = runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &role) // The API server rejects invalid rules.
	for _, rule := range role.Rules {
		verbs, names := strings.Join(slices.Sorted(slices.Values(rule.Verbs)), "/"), ""
		if len(rule.ResourceNames) > 0 {
			names = " named " + strings.Join(rule.ResourceNames, " or ")
		}
		for _, url := range rule.NonResourceURLs {
			out = append(out, verbs+" "+url)
		}
		for _, group := range rule.APIGroups {
			for _, name := range rule.Resources {
				out = append(out, verbs+" "+strings.TrimSuffix(name+"."+group, ".")+names)
			}
		}
	}
	return out
}
