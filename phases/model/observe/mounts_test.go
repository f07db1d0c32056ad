package observe

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"clusterctl/e2e/testenv"
)

func TestScriptFindsDeclaredMountsThatAreMissing(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("hosts are Linux")
	}
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	for link, target := range map[string]string{"mounted": "/proc", "linked": dir + "/target"} {
		if err := os.Symlink(target, filepath.Join(dir, link)); err != nil {
			t.Fatal(err)
		}
	}
	files := map[string]string{
		"fstab": strings.ReplaceAll("# LABEL=old DIR/old ext4 defaults 0 2\n\n/dev/vda / ext4 defaults 0 1\nproc /proc/ proc defaults\nproc DIR/mounted proc defaults\n"+
			"/dev/vdb none swap sw 0 0\n/dev/vdc /swap swap sw 0 0\n\tLABEL=etcd\tDIR/etcd/ ext4 nofail 0 2\r\nLABEL=a DIR/a\\040b ext4 noauto\nLABEL=b DIR/linked xfs defaults", "DIR", dir),
		"data.mount": "[Mount]\nWhat=/dev/vdd\nWhere=" + dir + "/unit\n",
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	out, err := exec.Command("sh", "-c", mountsScript+`unmounted "$@"`, "sh", dir+"/fstab", dir+"/none/*.mount", dir+"/data.mount").CombinedOutput()
	got, want := strings.Split(strings.TrimSpace(string(out)), "\n"), []string{dir + "/etcd", dir + "/a b", dir + "/target", dir + "/unit"}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("error %v, missing mounts %q, want %q", err, got, want)
	}
}

func TestMissingMountHidesTheDirectoriesOnIt(t *testing.T) {
	const member = "/var/lib/etcd/member"
	for point, hides := range map[string]bool{
		"/var": true, "/var/lib/etcd": true, member: true, member + "/wal": true,
		"/var/lib/etcd/backups": false, "/var/lib/etc": false, "/var/lib/etcd2": false, "/data": false,
	} {
		if got := parse("@\tunmounted\n" + point + "\n").missingMounts().Hiding(member); (got == point) != hides {
			t.Errorf("without %s: hidden by %q", point, got)
		}
	}
	linked := parse("@\tunmounted\n/data\n@\tresolved\n" + member + "\t/data/etcd/member\n").missingMounts()
	if got := linked.Hiding(member); got != "/data" {
		t.Errorf("behind a link: hidden by %q", got)
	}
}

func TestScriptRecordsOnlyUndeclaredMounts(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("hosts are Linux")
	}
	fstab := filepath.Join(t.TempDir(), "fstab")
	for text, want := range map[string]string{"# proc /proc proc\n": "none /proc\n", "proc /proc/ proc\n": "", "Where=/proc\n": ""} {
		if err := os.WriteFile(fstab, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		script := strings.NewReplacer("/etc/fstab", fstab, "/etc/systemd", "/nonexistent").Replace(mountsScript)
		if got, err := exec.Command("sh", "-c", script+"undeclared_mounts / /proc/1 /proc/2").Output(); err != nil || string(got) != want {
			t.Errorf("with %q: got %q and error %v, want %q", text, got, err, want)
		}
	}
}

func TestScriptFindsEtcdDataUnderAMount(t *testing.T) {
	testenv.UserNamespaces(t)
	const helpers = `section() { printf '@\t%s\n' "$1"; }
data() { mkdir -p lib/etcd/member/snap lib/etcd/member/wal && touch -d "@$1" lib/etcd/member/snap/db lib/etcd/member/wal/0.wal; }
disk() { mkdir -p "$1" && mount -t tmpfs disk "$1"; }
`
	for name, tt := range map[string]struct{ setup, point string }{
		"an empty disk over the data": {"data 100; disk lib/etcd", "lib/etcd"},
		"over etcd's own disk":        {"disk lib/etcd; data 100; disk lib/etcd", "lib/etcd"},
		"over a parent":               {"disk lib/etcd; data 100; disk lib", "lib"},
		"over the log":                {"data 100; disk lib/etcd/member/wal", "lib/etcd/member/wal"},
		"an older copy on top":        {"data 100; disk lib/etcd; data 50", "lib/etcd"},
		"a copy on top":               {"data 100; disk lib/etcd; data 100", ""},
		"an old copy below":           {"data 50; disk lib/etcd; data 100", ""},
		"a new disk over nothing":     {"disk lib/etcd", ""},
		"no disk":                     {"data 100", ""},
	} {
		dir, err := filepath.EvalSymlinks(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		cmd := exec.CommandContext(t.Context(), "unshare", "--map-root-user", "--mount", "--propagation", "private", "sh", "-c", mountsScript+helpers+
			`mount --make-rshared / && `+tt.setup+`; before=$(cat /proc/self/mountinfo); covering_mounts "$PWD/lib/etcd/member"; [ "$before" = "$(cat /proc/self/mountinfo)" ]`)
		cmd.Dir, cmd.Stderr = dir, t.Output()
		out, err := cmd.Output()
		got := parse(string(out)).coveringMount()
		if err != nil || strings.TrimPrefix(got.Point, dir+"/") != tt.point || tt.point != "" && got.Written.Unix() != 100 {
			t.Errorf("%s: found %+v, want %q; error %v", name, got, tt.point, err)
		}
	}
}
