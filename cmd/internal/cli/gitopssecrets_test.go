package cli

import (
	"strings"
	"testing"
)

func TestPipelinePushesOnlyTheState(t *testing.T) {
	c := newCheckout(t, "0")
	c.bash(t, 0, c.dir, `ci/pipeline.sh rotate
mkdir clusters/secrets
for file in secrets/license staged known_hosts .clusterctl/hook-output .clusterctl/dev/admin.conf; do echo CANARY >>"clusters/$file"; done
git add clusters/staged
ci/pipeline.sh save-state`)
	if got := c.pushed(t); !strings.Contains(got, "journal.jsonl") {
		t.Errorf("the state was not pushed:\n%s", got)
	}
	if history := c.bash(t, 0, c.origin, "git log --all --patch"); strings.Contains(history, "CANARY") {
		t.Errorf("a secret was pushed:\n%s", history)
	}
}

func TestPipelinePushesNothingWithoutTheListOfStateFiles(t *testing.T) {
	c := newCheckout(t, "0")
	c.bash(t, 0, c.dir, "mkdir -p clusters/.clusterctl/dev; echo CANARY >clusters/.clusterctl/dev/ca.key; ci/pipeline.sh save-state")
	if got := c.pushed(t); !strings.HasPrefix(got, "specs") {
		t.Errorf("pushed\n%s", got)
	}
}
