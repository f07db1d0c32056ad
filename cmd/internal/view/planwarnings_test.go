package view

import (
	"strings"
	"testing"

	"clusterctl/provision"
)

func TestMarkdownPlanHasTheWarningsOfItsChanges(t *testing.T) {
	p := Plan{Cluster: "dev", Warnings: []string{"Job shop/backup has no retry left"}}
	const want = "> **Warning:** Job shop/backup has no retry left"
	if got := (Output{}).planMarkdown(p); strings.Contains(got, want) {
		t.Errorf("an empty plan is\n%s", got)
	}
	p.Provider = []provision.Change{{Verb: "create", Kind: "host", Name: "worker-1"}}
	if got := (Output{}).planMarkdown(p); !strings.Contains(got, want) {
		t.Errorf("the plan is\n%s", got)
	}
}
