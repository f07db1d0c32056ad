package backup

import (
	"context"
	"io"
	"strings"
	"testing"

	"clusterctl/provision/host"
	"clusterctl/provision/host/hosttest"
)

func TestDatabaseThatChangesDuringCopyIsRefused(t *testing.T) {
	h := hosttest.NewFake("cp-1")
	h.Handle(func(context.Context, host.Cmd) (host.Result, error) {
		return host.Result{}, &host.ExitError{Code: codeChanging}
	}, "sh")
	err := copyDatabase(t.Context(), h, io.Discard)
	if err == nil || !strings.HasSuffix(err.Error(), "take a regular backup, or stop etcd.service on every member first") {
		t.Errorf("error %v", err)
	}
}
