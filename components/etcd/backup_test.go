package etcd

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/components"
	"clusterctl/components/offsite"
	"clusterctl/components/offsite/retention"
	"clusterctl/provision/spec"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// backupHost runs the backup script at a fixed time, with shell functions in place of etcd's tools and the uploader.
type backupHost struct {
	dir, report string
	now         time.Time
	prune       string
	prelude     string // more shell functions
}

func newBackupHost(t *testing.T, prune string) *backupHost {
	root := t.TempDir()
	h := &backupHost{dir: root + "/backups", report: root + "/backup.prom", now: time.Date(2027, 1, 10, 12, 0, 0, 0, time.UTC), prune: prune}
	must(t, os.MkdirAll(root+"/member/snap", 0o700))
	must(t, os.WriteFile(root+"/member/snap/db", nil, 0o600))
	must(t, os.Mkdir(h.dir, 0o700))
	return h
}

const fakeTools = `etcdutl() { :; }
date() { if [ "$*" = "-u +%s" ]; then echo "$NOW"; else command date "$@"; fi; }
etcdctl() {
  [ "$1" != snapshot ] || { : >"$3"; return; }
  case "$*" in *--consistency=s*) ;; *) [ -z "${ISOLATED-}" ] || return 1 ;; esac
  printf '"ClusterID" : 14841639068965178418\n"MemberID" : 1\n"Revision" : 852\n"RaftTerm" : 2\n'
}
`

func (h *backupHost) run() (string, error) {
	text := strings.NewReplacer("ETCDCTL", "etcdctl", "PRUNE", h.prune, "UPLOAD", "echo uploaded", "OFFSITE", "1").Replace(script)
	cmd := exec.Command("sh", "-c", fakeTools+h.prelude+text, "backup", h.dir, h.report)
	cmd.Env = append(os.Environ(), fmt.Sprint("NOW=", h.now.Unix()))
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (h *backupHost) name(age time.Duration) string {
	return h.now.Add(-age).Format(retention.TimeLayout) + ".db"
}

func (h *backupHost) add(t *testing.T, names ...string) {
	for _, name := range names {
		must(t, os.WriteFile(filepath.Join(h.dir, name), nil, 0o600))
	}
}

func (h *backupHost) files(t *testing.T, pattern string) []string {
	names, err := filepath.Glob(filepath.Join(h.dir, pattern))
	must(t, err)
	for i := range names {
		names[i] = filepath.Base(names[i])
	}
	return names
}

func TestBackupOfAnIsolatedMemberIsKeptButNotUploaded(t *testing.T) {
	for prelude, current := range map[string]bool{"": true, "ISOLATED=1\n": false} {
		h := newBackupHost(t, ":")
		h.prelude = prelude
		out, err := h.run()
		_, unreported := os.Stat(h.report)
		if err != nil || strings.Contains(out, "uploaded") != current || (unreported == nil) != current || strings.Contains(out, "cannot reach a quorum") == current {
			t.Errorf("current %v: error %v, metrics %v, output %s", current, err, unreported, out)
		}
		revision, err := os.ReadFile(filepath.Join(h.dir, h.name(0)+retention.RevisionSuffix))
		if err != nil || string(revision) != "cdf818194e3a8c32 852\n" || len(h.files(t, "*.db")) != 1 {
			t.Errorf("current %v: revision %q, error %v, files %v", current, revision, err, h.files(t, "*"))
		}
	}
}

func TestNewestBackupSortsLastAfterTheClockWentBack(t *testing.T) {
	h := newBackupHost(t, ":")
	ahead := h.name(-10 * time.Minute)
	h.add(t, ahead, ahead+retention.RevisionSuffix, h.name(time.Hour)+retention.RevisionSuffix)
	first := h.name(0)
	for _, want := range [][]string{{first}, {first, ahead, h.name(-time.Hour)}} {
		if out, err := h.run(); err != nil || !slices.Equal(h.files(t, "etcd-*.db"), want) {
			t.Errorf("files %v, want %v; error %v, output %s", h.files(t, "*"), want, err, out)
		}
		h.now = h.now.Add(time.Hour)
	}
	if got := h.files(t, "*"+retention.RevisionSuffix); len(got) != 3 {
		t.Errorf("revision files %v, want one for each snapshot", got)
	}
}

func TestFailedPruningFailsTheBackupAfterTheUpload(t *testing.T) {
	if out, err := newBackupHost(t, "false").run(); err == nil || !strings.Contains(out, "uploaded") {
		t.Errorf("error %v, output %s", err, out)
	}
}

func TestFailedUploadFailsTheBackupAfterItIsSaved(t *testing.T) {
	h := newBackupHost(t, ":")
	h.prelude = "echo() { [ \"$1\" != uploaded ] && command echo \"$@\"; }\n"
	out, err := h.run()
	if _, unreported := os.Stat(h.report); err == nil || unreported != nil || len(h.files(t, "*.db")) != 1 {
		t.Errorf("error %v, metrics %v, files %v, output %s", err, unreported, h.files(t, "*"), out)
	}
}

func TestBackupWithAnEarlierBundleSucceedsAndPrunesNothing(t *testing.T) {
	binary, prune, err := offsite.Prune(components.Node{Spec: &spec.Cluster{}})
	must(t, err)
	h := newBackupHost(t, prune)
	h.add(t, h.name(1000*time.Hour), h.name(1001*time.Hour))
	if out, err := h.run(); err != nil || len(binary) > 0 || len(h.files(t, "*.db")) != 3 || !strings.Contains(out, "the bundle lacks clusterctl-prune") {
		t.Errorf("files %v, binary %v, error %v, output %s", h.files(t, "*"), binary, err, out)
	}
}

func TestRetentionOfTheSpecReachesTheHost(t *testing.T) {
	n := components.Node{Spec: &spec.Cluster{}}
	n.Spec.Spec.Etcd.BackupEvery, n.Spec.Spec.Etcd.BackupRetention.Daily = "1h", "90d"
	n.Binaries = map[string]components.Binary{offsite.PruneName: {Version: "v1.1.0"}}
	file, helpers, err := backupProgram(n)
	const command = "\n/opt/clusterctl/offsite/v1.1.0/clusterctl-prune --all=1h0m0s --hourly=24h0m0s --daily=2160h0m0s --weekly=672h0m0s .\n"
	if err != nil || len(helpers) != 1 || !strings.Contains(string(file.Content), command) {
		t.Errorf("helpers %v, error %v, script %s", helpers, err, file.Content)
	}
}

// The file system has 1000 MiB, of which 5 are free. The database and each backup have 10.
func TestBackupFreesSpaceForEtcd(t *testing.T) {
	const full = "df() { printf 'x\\nx 1024000 x 5120 x x\\n'; }\nstat() { echo 10485760; }\n"
	h := newBackupHost(t, ":")
	h.prelude = full
	for i := range 30 {
		h.add(t, h.name(time.Duration(i+1)*time.Hour))
	}
	before := h.files(t, "*.db")
	if out, err := h.run(); err != nil || !slices.Equal(h.files(t, "*.db"), append(before[19:], h.name(0))) {
		t.Errorf("files %v, error %v, output %s", h.files(t, "*.db"), err, out)
	}
	h = newBackupHost(t, ":")
	h.prelude = full
	h.add(t, h.name(time.Hour), h.name(2*time.Hour))
	if out, err := h.run(); err == nil || !strings.Contains(out, "too little space for a backup") || len(h.files(t, "*.db")) != 2 {
		t.Errorf("if deleting does not help: files %v, error %v, output %s", h.files(t, "*.db"), err, out)
	}
}
