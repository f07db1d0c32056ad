package kube

import (
	"fmt"
	"slices"
	"testing"
)

func TestRecordHoldsMoreObjectsThanOneConfigMap(t *testing.T) {
	s, c := connect(t)
	names := make([]string, 20_000)
	for i := range names {
		names[i] = fmt.Sprintf("ConfigMap/kube-system/object-%05d", i)
	}
	requireListed := func(want []string) {
		t.Helper()
		got, err := c.Applied(t.Context())
		if slices.Sort(got); err != nil || !slices.Equal(got, want) {
			t.Fatalf("%d objects are listed, want %d; error: %v", len(got), len(want), err)
		}
	}
	for _, some := range [][]string{names[:10], names} {
		if err := c.RecordNames(t.Context(), some...); err != nil {
			t.Fatal(err)
		}
		requireListed(some)
	}
	for path, o := range s.objects {
		if n := len(o["data"].(object)); n > recordCapacity {
			t.Errorf("%s has %d entries", path, n)
		}
	}
	for _, name := range []string{names[0], names[len(names)-1]} {
		if err := c.Forget(t.Context(), name); err != nil {
			t.Fatal(err)
		}
	}
	requireListed(names[1 : len(names)-1])
	if err := c.RemoveRecord(t.Context()); err != nil || len(s.objects) > 0 {
		t.Errorf("%d ConfigMaps remain; error: %v", len(s.objects), err)
	}
}
