package kube

import (
	"errors"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	ktest "k8s.io/client-go/testing"
)

// TestEverySecretIsWrittenAgain: one that was changed or deleted meanwhile has the new key or needs none, and one that a
// webhook refuses is named.
func TestEverySecretIsWrittenAgain(t *testing.T) {
	var there []runtime.Object
	for _, name := range []string{"plain", "changed", "deleted", "refused"} {
		there = append(there, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name}})
	}
	set := fake.NewClientset(there...)
	set.PrependReactor("update", "secrets", func(a ktest.Action) (bool, runtime.Object, error) {
		name := a.(ktest.UpdateAction).GetObject().(*corev1.Secret).Name
		err := map[string]error{
			"changed": apierrors.NewConflict(corev1.Resource("secrets"), name, nil),
			"deleted": apierrors.NewNotFound(corev1.Resource("secrets"), name),
			"refused": errors.New("denied by a webhook"),
		}[name]
		return err != nil, nil, err
	})
	n, err := (&Client{Interface: set}).RewriteSecrets(t.Context())
	if n != 3 || err == nil {
		t.Fatalf("%d written, error %v", n, err)
	}
	for _, part := range []string{"these Secrets could not be written", "shop/refused: denied by a webhook", "fix these errors, then run the same command again"} {
		if !strings.Contains(err.Error(), part) {
			t.Errorf("error %v, want %q in it", err, part)
		}
	}
}

// TestManySecretsAreWrittenToTheEnd: the list outlives the state of etcd that it began with.
func TestManySecretsAreWrittenToTheEnd(t *testing.T) {
	set := fake.NewClientset()
	var asked []string
	set.PrependReactor("list", "secrets", func(a ktest.Action) (bool, runtime.Object, error) {
		from := a.(ktest.ListActionImpl).ListOptions.Continue
		asked = append(asked, from)
		switch from {
		case "":
			return true, &corev1.SecretList{ListMeta: metav1.ListMeta{Continue: "second"}, Items: make([]corev1.Secret, 2)}, nil
		case "second":
			expired := apierrors.NewResourceExpired("The provided continue parameter is too old")
			expired.ErrStatus.ListMeta.Continue = "second, as it is now"
			return true, nil, expired
		}
		return true, &corev1.SecretList{Items: make([]corev1.Secret, 3)}, nil
	})
	set.PrependReactor("update", "secrets", func(ktest.Action) (bool, runtime.Object, error) { return true, &corev1.Secret{}, nil })
	if n, err := (&Client{Interface: set}).RewriteSecrets(t.Context()); n != 5 || err != nil {
		t.Errorf("%d written, error %v; asked from %q", n, err, asked)
	}
}
