package view

import (
	"slices"
	"testing"

	"clusterctl/components/resource"
)

func TestGrantsAreShownWithTheirScope(t *testing.T) {
	rows := Impact{Grants: []resource.Grant{
		{Role: "ClusterRole edit", Namespace: "shop", Subjects: []string{"Group shop", "User jo"}},
		{Role: "ClusterRole admin", Subjects: []string{"Group ops"}},
	}}.rows(grouped)
	want := []string{"ClusterRole admin in the whole cluster to Group ops", "ClusterRole edit in namespace shop to Group shop, User jo"}
	if got := rows[len(rows)-1]; got.label != "Access granted" || !slices.Equal(got.items, want) {
		t.Errorf("got %q", got)
	}
}
