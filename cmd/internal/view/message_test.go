package view

import (
	"errors"
	"strings"
	"testing"

	"clusterctl/provision/event"
	"clusterctl/provision/remedy"
)

func TestErrorGivesEachClauseAndCommandALine(t *testing.T) {
	for name, c := range map[string]struct{ message, want string }{
		"a cause only": {"cannot read dev.yaml: permission denied", `
error: cannot read dev.yaml: permission denied
`},
		"two remedies": {"etcd is down; start it: clusterctl up dev.yaml; if its data is lost: clusterctl etcd restore dev.yaml --from latest", `
error: etcd is down
         start it:
           clusterctl up dev.yaml
         if its data is lost:
           clusterctl etcd restore dev.yaml --from latest
`},
		"two problems": {"dev.yaml:3: a: is too small; use 2\ndev.yaml:4: b: is too large; use 1", `
error: dev.yaml:3: a: is too small
         use 2
       dev.yaml:4: b: is too large
         use 1
`},
		"separators in arguments": {`the host's disk is full; check the pods' logs: clusterctl ssh "a; b: c.yaml" cp-1 -- 'df -h; df -i'`, `
error: the host's disk is full
         check the pods' logs:
           clusterctl ssh "a; b: c.yaml" cp-1 -- 'df -h; df -i'
`},
		"parentheses and an open quote": {`cp-1 is slow (disk; network); it printed "a; b`, `
error: cp-1 is slow (disk; network)
         it printed "a
         b
`},
		"a failed command": {"cp-1: systemctl start etcd: exit code 1", `
error: cp-1: systemctl start etcd: exit code 1
`},
	} {
		t.Run(name, func(t *testing.T) {
			var b strings.Builder
			Error(&b, errors.New(c.message), nil)
			if got := "\n" + b.String(); got != c.want {
				t.Errorf("got%swant%s", got, c.want)
			}
		})
	}
}

func TestACommandIsNeverWrapped(t *testing.T) {
	const command = "clusterctl kubectl production.yaml -- rollout restart -n kube-system daemonset/traefik"
	got := Output{Width: 40}.steps("  -> ", remedy.Do("restart the ingress controller to restore its rules: %s", command))
	want := "  -> restart the ingress controller to\n     restore its rules:\n       " + command + "\n"
	if got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestAFailedStepIsSummarizedWithoutRepetition(t *testing.T) {
	for want, text := range map[string]string{
		"exit code 1: address in use": "cp-1: cannot start etcd: exit code 1:\naddress in use\nlast log lines:\nfatal",
		"the disk is full":            "cp-1: the disk is full; free some space",
	} {
		if got := stepFailure(event.Event{Host: "cp-1", Text: "start etcd", Err: errors.New(text)}); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
