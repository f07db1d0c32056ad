package host_test

import (
	"testing"

	"clusterctl/provision/host"
)

func TestAFailedScriptShowsItsOutputInsteadOfItsArguments(t *testing.T) {
	for stderr, want := range map[string]string{
		"no backup": "cp-1: exit code 1: no backup",
		"":          "cp-1: sh -c (script) etcd-drill: exit code 1",
	} {
		err := &host.ExitError{Host: "cp-1", Args: []string{"sh", "-c", "set -e\nfalse", "etcd-drill"}, Code: 1, Stderr: stderr}
		if got := err.Error(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
