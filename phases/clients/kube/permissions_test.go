package kube

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

func TestChangedRoleShowsItsPermissions(t *testing.T) {
	role := func(resources ...any) *unstructured.Unstructured {
		rule := map[string]any{"apiGroups": []any{""}, "verbs": []any{"list", "get"}, "resources": resources}
		return &unstructured.Unstructured{Object: map[string]any{"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole", "rules": []any{rule}}}
	}
	before, after := role("pods", "events"), role("pods", "secrets")
	if got, want := differences(before, after, false), "gains get/list secrets; loses get/list events"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got, want := differences(before, after, true), "rules differs"; got != want {
		t.Errorf("with private values: got %q, want %q", got, want)
	}
}
