package cli

import (
	"errors"
	"io"
	"strings"
	"testing"
	"time"
)

func TestBuildsStartOnlyAfterAllChecksAndConsent(t *testing.T) {
	for _, test := range []struct {
		yes     bool
		problem error
		builds  int
		want    string
	}{
		{yes: true, builds: 2, want: "building a and b (about 6 min"},
		{want: "; or pass --yes to build automatically"},
		{yes: true, problem: errors.New("no compiler"), want: "cannot build a and b:\nno compiler"},
	} {
		builds := 0
		pending := func(title string, problem error) pendingBuild {
			return pendingBuild{title: title, missing: errors.New("missing"), run: func(string) error { builds++; return nil },
				check: func(string) (time.Duration, error) { return 3 * time.Minute, problem }}
		}
		var output strings.Builder
		o := &clusterOptions{yes: test.yes, streams: Streams{In: strings.NewReader(""), Out: io.Discard, Err: &output}}
		if err := o.offer(t.Context(), t.TempDir(), []pendingBuild{pending("a", nil), pending("b", test.problem)}); err != nil {
			output.WriteString(err.Error())
		}
		if builds != test.builds || !strings.Contains(output.String(), test.want) {
			t.Errorf("%+v: %d builds, output %q", test, builds, output.String())
		}
	}
}

func TestLinuxOnlyFeaturesNameAnAlternative(t *testing.T) {
	if err := noKubectl(nil, "darwin"); !strings.HasSuffix(err.Error(), "; install kubectl, or run this command in a Linux virtual machine") {
		t.Errorf("error %v", err)
	}
	if err := requireLinux("the local provider", "darwin"); err == nil || !strings.HasSuffix(err.Error(), "; run this command in a Linux virtual machine") {
		t.Errorf("error %v", err)
	}
}
