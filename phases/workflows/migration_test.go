package workflows

import (
	"errors"
	"path/filepath"
	"testing"

	"clusterctl/e2e/workflowtest"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/storage/lock"
	"clusterctl/phases/storage/state"
	"clusterctl/phases/workflows/migration"
	"clusterctl/provision/host"
)

func TestStateMigrationRespectsTheClusterLock(t *testing.T) {
	o, _, _ := workflowtest.Living(t)
	inv, err := o.Inventory(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	pool := host.NewPool(inv, o.Login)
	defer func() { _ = pool.Close() }()
	planes, err := session.ControlPlanes(pool, inv)
	if err != nil {
		t.Fatal(err)
	}
	_, held, err := lock.Take(t.Context(), planes, state.Holder{User: "jo", Machine: "elsewhere", PID: 1}, lock.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer held.Release()

	from := o.State
	o.State = state.Open(filepath.Join(t.TempDir(), "dev.yaml"), "dev")
	_, err = migration.Migrate(t.Context(), o, from, false)
	if locked, ok := errors.AsType[*state.LockedError](err); !ok || locked.Holder.User != "jo" {
		t.Errorf("error %v, want the lock of jo", err)
	}
	if copied, err := o.State.HasKeys(); copied || err != nil {
		t.Errorf("the keys were copied; error %v", err)
	}
}
