package main

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

func TestPinThatIsBehindNeedsAReviewOfItsLatestVersion(t *testing.T) {
	holds, err := parseHolds("# comment\nlib/* v1.2.0 It breaks Helm.\n")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name, latest string
		lookup       error
		row          string
		passes       bool
	}{
		{"runc", "v1.1.0", nil, "", true},
		{"runc", "v1.2.0", nil, "runc v1.1.0 v1.2.0 not reviewed", false},
		{"lib/api", "v1.2.0", nil, "lib/api v1.1.0 v1.2.0 It breaks Helm.", true},
		{"lib/api", "v1.2.1", nil, "lib/api v1.1.0 v1.2.1 not reviewed", false},
		{"runc", "", errors.New("offline"), "", false},
	} {
		var out strings.Builder
		err := reportOutdated(&out, []pin{{c.name, "v1.1.0", func() (string, error) { return c.latest, c.lookup }}}, holds)
		_, rows, _ := strings.Cut(out.String(), "\n")
		if strings.Join(strings.Fields(rows), " ") != c.row || (err == nil) != c.passes {
			t.Errorf("%+v: got %q, error %v", c, rows, err)
		}
	}
}

func TestEveryKindOfPinIsListed(t *testing.T) {
	t.Chdir("../../..")
	if _, err := parseHolds(heldText); err != nil {
		t.Error(err)
	}
	var names []string
	for _, list := range []func() ([]pin, error){componentPins, chartPins, pluginPins, libraryPins} {
		pins, err := list()
		if err != nil {
			t.Fatal(err)
		}
		for _, p := range pins {
			names = append(names, p.name)
		}
	}
	for _, want := range []string{"containerd", "cilium", "github.com/pulumi/pulumi-aws/sdk/v6", ".:github.com/spf13/cobra",
		"components/autoscaler/build/1:sigs.k8s.io/karpenter", "provision/cloud/engine/build:github.com/pulumi/pulumi/pkg/v3"} {
		if !slices.Contains(names, want) {
			t.Errorf("%s is not listed", want)
		}
	}
}
