package view

import (
	"errors"
	"strings"
	"testing"

	"clusterctl/provision/event"
	"clusterctl/provision/remedy"
)

func TestErrorGivesEachStepAndCommandALine(t *testing.T) {
	for name, c := range map[string]struct {
		err  error
		want string
	}{
		"a cause only": {errors.New("cannot read dev.yaml: permission denied"), `
error: cannot read dev.yaml: permission denied
`},
		"two remedies": {remedy.With(errors.New("etcd is down"), remedy.Do("start it").Run("clusterctl", "up", "dev.yaml").
			Then("if its data is lost").Run("clusterctl", "etcd", "restore", "dev.yaml", "--from", "latest")), `
error: etcd is down
         start it:
           clusterctl up dev.yaml
         if its data is lost:
           clusterctl etcd restore dev.yaml --from latest
`},
		"two problems": {errors.Join(remedy.With(errors.New("dev.yaml:3: a: is too small"), remedy.Do("use 2")), remedy.With(errors.New("dev.yaml:4: b: is too large"), remedy.Do("use 1"))), `
error: dev.yaml:3: a: is too small
         use 2
       dev.yaml:4: b: is too large
         use 1
`},
		"separators in arguments": {remedy.With(errors.New("the host's disk is full"), remedy.Do("check the pods' logs").Run("clusterctl", "ssh", "a; b: c.yaml", "cp-1", "--", "df -h; df -i")), `
error: the host's disk is full
         check the pods' logs:
           clusterctl ssh "a; b: c.yaml" cp-1 -- "df -h; df -i"
`},
		"a failed command": {errors.New("cp-1: systemctl start etcd: exit code 1"), `
error: cp-1: systemctl start etcd: exit code 1
`},
	} {
		t.Run(name, func(t *testing.T) {
			var b strings.Builder
			Error(&b, c.err, nil)
			if got := "\n" + b.String(); got != c.want {
				t.Errorf("got%swant%s", got, c.want)
			}
		})
	}
}

func TestACommandIsNeverWrapped(t *testing.T) {
	const command = "clusterctl kubectl production.yaml -- rollout restart -n kube-system daemonset/traefik"
	got := Output{Width: 40}.steps("  -> ", remedy.Do("restart the ingress controller to restore its rules").Run(strings.Fields(command)...))
	want := "  -> restart the ingress controller to\n     restore its rules:\n       " + command + "\n"
	if got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestAFailedStepIsSummarizedWithoutRepetition(t *testing.T) {
	for want, err := range map[string]error{
		"exit code 1: address in use": errors.New("cp-1: cannot start etcd: exit code 1:\naddress in use\nlast log lines:\nfatal"),
		"the disk is full":            remedy.With(errors.New("cp-1: the disk is full"), remedy.Do("free some space")),
	} {
		if got := stepFailure(event.Event{Host: "cp-1", Text: "start etcd", Err: err}); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
