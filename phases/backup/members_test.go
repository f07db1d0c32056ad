package backup

import (
	"context"
	"errors"
	"io"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/e2e/hosttest"
	"clusterctl/provision/host"
)

func TestMissingDatabaseIsNotAFailure(t *testing.T) {
	h := hosttest.NewFake("cp-1")
	h.Handle(func(ctx context.Context, c host.Cmd) (host.Result, error) {
		cmd := exec.CommandContext(ctx, "sh", "-c", c.Args[2], "copy", filepath.Join(t.TempDir(), "db"))
		_ = cmd.Run() // the exit code is the result
		return host.Result{}, &host.ExitError{Code: cmd.ProcessState.ExitCode()}
	}, "sh")
	if err := copyDatabase(t.Context(), h, io.Discard); !errors.Is(err, errNoDatabase) {
		t.Errorf("got error %v, want %v", err, errNoDatabase)
	}
}

func TestDatabaseThatChangesDuringCopyIsRefused(t *testing.T) {
	h := hosttest.NewFake("cp-1")
	h.Handle(func(context.Context, host.Cmd) (host.Result, error) {
		return host.Result{}, &host.ExitError{Code: codeChanging}
	}, "sh")
	err := copyDatabase(t.Context(), h, io.Discard)
	if err == nil || !strings.HasSuffix(err.Error(), "use a snapshot instead; only to restore from the members, stop etcd.service on all of them first") {
		t.Errorf("error %v", err)
	}
}

func TestRestoreFromMembersSkipsAnOutvotedMember(t *testing.T) {
	var copies []memberCopy
	for _, sums := range []map[string]uint32{{"1": 7}, {"1": 7, "2": 8}, {"1": 6, "2": 8, "3": 9}} {
		copies = append(copies, memberCopy{contents: contents{checksums: sums}})
	}
	for i, c := range copies {
		if c.outvoted(copies) != (i == 2) || c.outvoted(copies[1:]) {
			t.Errorf("copy %d is outvoted: %v", i, c.outvoted(copies))
		}
	}
}
