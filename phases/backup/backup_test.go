package backup_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/components/etcd"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases/backup"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/host"
)

// TestABackupOfAControlPlanesOwnIsFetched by its name or as the newest, and says which keys it may need.
func TestABackupOfAControlPlanesOwnIsFetched(t *testing.T) {
	s := phasetest.NewStage(t)
	h := s.Fakes["cp-1"]
	const newest = "etcd-20261201T110000Z.db"
	there := filepath.Join(t.TempDir(), "backups")
	h.Handle(func(ctx context.Context, c host.Cmd) (host.Result, error) {
		args := slices.Clone(c.Args)
		args[slices.Index(args, "/var/lib/etcd/backups")] = there
		out, err := exec.CommandContext(ctx, args[0], args[1:]...).Output()
		return host.Result{Stdout: out}, err
	}, "sh")
	h.Handle(func(_ context.Context, c host.Cmd) (host.Result, error) {
		_, err := fmt.Fprint(c.Stdout, c.Args[1])
		return host.Result{}, err
	}, "cat")
	dir := state.Open(filepath.Join(t.TempDir(), "dev.yaml"), "dev")
	if _, err := backup.Fetch(t.Context(), s.Env.Clients, dir, h, "latest"); !errors.Is(err, backup.ErrNoBackup) {
		t.Errorf("before the first one: %v", err)
	}
	if err := os.Mkdir(there, 0o700); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"etcd-20261201T100000Z.db", newest, newest + ".new", "mine.db"} {
		if err := os.WriteFile(filepath.Join(there, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(filepath.Join(there, newest+".revision"), []byte("6b90 846\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"latest", newest} {
		path, err := backup.Fetch(t.Context(), s.Env.Clients, dir, h, name)
		if err != nil {
			t.Fatal(err)
		}
		kept, err := backup.Read(path)
		text, _ := os.ReadFile(path)
		if err != nil || string(text) != "/var/lib/etcd/backups/"+newest || !kept.Record.Taken.Equal(phasetest.Noon.Add(-time.Hour)) || len(kept.Record.Encryption) != 1 ||
			kept.Record.Revision != 846 || kept.Record.ClusterID != "6b90" {
			t.Errorf("%s: %q, %+v, %v", name, text, kept.Record, err)
		}
	}
	if _, err := backup.Fetch(t.Context(), s.Env.Clients, dir, h, "../../etc/shadow"); err == nil {
		t.Error("any file is fetched")
	}
}

// TestTheProofOfANewHostsBackupWaits: it has none yet, which is no fault where a timer asks. Who asks himself is told.
func TestTheProofOfANewHostsBackupWaits(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	for _, dir := range []string{t.TempDir(), filepath.Join(t.TempDir(), "missing")} {
		if out, err := exec.Command("sh", "-c", etcd.Drill, "drill", dir, filepath.Join(t.TempDir(), "drill.prom")).CombinedOutput(); err != nil {
			t.Errorf("the timer: %v: %s", err, out)
		}
		if out, err := exec.Command("sh", "-c", etcd.Drill, "drill", dir).CombinedOutput(); err == nil || !strings.Contains(string(out), "there is no backup") {
			t.Errorf("by hand: %v: %s", err, out)
		}
	}
}
