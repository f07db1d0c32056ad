package backup_test

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/e2e/phasetest"
	"clusterctl/phases/backup"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/host"
)

func TestSourcesListAHostThatCannotBeRead(t *testing.T) {
	s := phasetest.NewStage(t)
	for _, h := range s.Fakes {
		h.Handle(func(context.Context, host.Cmd) (host.Result, error) { return host.Result{}, errors.New("no answer") }, "sh")
	}
	store := backup.Store{Spec: s.Env.Cluster.Spec, State: state.Open(filepath.Join(t.TempDir(), "dev.yaml"), "dev")}
	if got := store.Sources(t.Context(), s.Env.Clients).Unread(); !strings.Contains(got, "could not be read, and may have newer data: ") || !strings.Contains(got, " on cp-1 (") {
		t.Errorf("unread sources: %q", got)
	}
}
