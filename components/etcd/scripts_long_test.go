//go:build long

package etcd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestBackupScriptsRunWithEveryEtcd runs the hosts' backup and restore test with the real binaries, but without a cluster.
func TestBackupScriptsRunWithEveryEtcd(t *testing.T) {
	recipes, err := filepath.Glob("build/*")
	if must(t, err); len(recipes) == 0 {
		t.Fatal("no recipe of etcd was found")
	}
	for _, recipe := range recipes {
		t.Run(filepath.Base(recipe), func(t *testing.T) {
			binary := filepath.Join(t.TempDir(), "etcd")
			if out, err := exec.CommandContext(t.Context(), "go", "build", "-C", recipe, "-buildvcs=false", "-ldflags", "-s -w", "-o", binary).CombinedOutput(); err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
			runBackupScripts(t, binary)
		})
	}
}

// scriptHost is a directory that has etcd's binaries and data.
type scriptHost struct {
	t   *testing.T
	dir string
}

// run runs a host script with the binaries of the directory.
func (h scriptHost) run(text string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(h.t.Context(), time.Minute)
	defer cancel()
	text = strings.ReplaceAll(text, "PATH=/usr/local/sbin:", "PATH="+h.dir+":")
	cmd := exec.CommandContext(ctx, "sh", append([]string{"-c", text, "script"}, args...)...)
	cmd.Dir, cmd.Env, cmd.WaitDelay = h.dir, append(os.Environ(), "TMPDIR="+h.dir), time.Second
	out, err := cmd.CombinedOutput()
	if ctx.Err() != nil {
		h.t.Helper()
		h.t.Fatalf("the script hangs: %s", out)
	}
	return string(out), err
}

func runBackupScripts(t *testing.T, binary string) {
	dir, err := os.MkdirTemp("", "etcd") // The path of a socket must be short.
	h := scriptHost{t, dir}
	must(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	content, err := os.ReadFile(binary)
	must(t, errors.Join(err, os.WriteFile(dir+"/etcd", content, 0o700), os.Symlink("etcd", dir+"/etcdctl"), os.Symlink("etcd", dir+"/etcdutl")))

	free, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	must(t, free.Close())
	address := "http://" + free.Addr().String()
	member := exec.CommandContext(t.Context(), dir+"/etcd", "--data-dir", dir+"/data", "--listen-client-urls", address, "--advertise-client-urls", address, "--listen-peer-urls", "unix://"+dir+"/peer")
	must(t, member.Start())
	t.Cleanup(func() { _ = member.Wait() }) // The end of the test kills it.
	etcdctl := dir + "/etcdctl --endpoints " + address
	if out, err := h.run(etcdctl + " --dial-timeout 30s --command-timeout 30s put /registry/secrets/default/a plain"); err != nil {
		t.Fatalf("%v: %s", err, out)
	}

	backups, report := dir+"/data/backups", dir+"/report.prom"
	save := strings.NewReplacer("ETCDCTL", etcdctl, "PRUNE", ":", "UPLOAD", ":", "OFFSITE", "0").Replace(script)
	if out, err := h.run(save, backups, report); err != nil || strings.Contains(out, "stale") {
		t.Fatalf("backup: %v: %s", err, out)
	}
	for _, args := range [][]string{{backups}, {backups, report}} {
		if out, err := h.run(Drill, args...); err != nil || !strings.Contains(out, "revision 2, 1 keys, 1 Secrets") {
			t.Errorf("restore test of %q: %v: %s", args, err, out)
		}
	}
	if metrics, err := os.ReadFile(report); !strings.Contains(string(metrics), "\nclusterctl_proven_restore_keys 1\n") {
		t.Errorf("metrics %s, error %v", metrics, err)
	}

	for when, edit := range map[string][2]string{
		"at its start": {"--quota-backend-bytes", "--unknown-flag"},
		"later":        {"\nkeys=", "\nkill -9 $pid\nkeys="},
	} {
		if out, err := h.run(strings.Replace(Drill, edit[0], edit[1], 1), backups); err == nil || !strings.Contains(out, "the temporary etcd exited") {
			t.Errorf("etcd exits %s: %v: %s", when, err, out)
		}
	}

	// The Secret with the lost key is on the second page.
	fill := `{ echo; seq -f 'put /registry/secrets/default/a%g plain' 120; echo; echo; } | ` + etcdctl + " txn --interactive=false && "
	if out, err := h.run(fill + fmt.Sprintf("%s put /registry/secrets/default/b k8s:enc:aescbc:v1:lost:data && rm %s/*", etcdctl, backups)); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if out, err := h.run(save, backups, report); err != nil {
		t.Fatalf("backup: %v: %s", err, out)
	}
	if out, err := h.run(Drill, backups, report); err == nil || !strings.Contains(out, "no API server has the key lost") {
		t.Errorf("restore test without a key: %v: %s", err, out)
	}
	if left, _ := filepath.Glob(dir + "/etcd-drill.*"); len(left) > 0 {
		t.Errorf("the restore tests have left %q", left)
	}
}
