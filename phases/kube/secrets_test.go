package kube

import (
	"context"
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
	n, err := (&Client{Interface: set}).RewriteSecrets(t.Context(), unlimited)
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
	if n, err := (&Client{Interface: set}).RewriteSecrets(t.Context(), unlimited); n != 5 || err != nil {
		t.Errorf("%d written, error %v; asked from %q", n, err, asked)
	}
}

func unlimited(context.Context, int) error { return nil }

func TestRewriteStopsWhenEtcdIsFull(t *testing.T) {
	set := fake.NewClientset(&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "a"}}, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "b"}})
	writes := 0
	set.PrependReactor("update", "secrets", func(ktest.Action) (bool, runtime.Object, error) {
		writes++
		return true, nil, errors.New("etcdserver: mvcc: database space exceeded")
	})
	noRoom := errors.New("no room")
	if _, err := (&Client{Interface: set}).RewriteSecrets(t.Context(), func(context.Context, int) error { return noRoom }); !errors.Is(err, noRoom) || writes > 0 {
		t.Errorf("without a reservation: %d writes, error %v", writes, err)
	}
	_, err := (&Client{Interface: set}).RewriteSecrets(t.Context(), unlimited)
	if writes != 1 || err == nil || !strings.Contains(err.Error(), "reclaim space: clusterctl etcd defrag SPEC; then run the same command again") {
		t.Errorf("%d writes, error %v", writes, err)
	}
}
