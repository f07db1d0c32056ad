package apply

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"clusterctl/components/resource"
	"clusterctl/e2e/hosttest"
	"clusterctl/phases/model/plan"
	"clusterctl/provision/host"
)

// cutScript kills the script before the file operation that exhausts the number in $STEPS. It also replaces systemd.
const cutScript = `step() { read -r left <"$STEPS"; echo $((left - 1)) >"$STEPS"; [ "$left" != 0 ] || kill -9 0; }
cp() { step; command cp "$@"; }
mv() { step; command mv "$@"; }
rm() { step; command rm "$@"; }
sync() { :; }
systemctl() { :; }
`

// disk is a host that runs the real script on a directory of the test.
type disk struct {
	*hosttest.Fake
	t           *testing.T
	root, steps string
}

func newDisk(t *testing.T) disk {
	t.Helper()
	d := disk{hosttest.NewFake("w-1"), t, t.TempDir(), filepath.Join(t.TempDir(), "steps")}
	d.cutAfter(-1)
	d.write("etc/keep", "other")
	return d
}

func (d disk) path(name string) string { return filepath.Join(d.root, name) }

func (d disk) must(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

func (d disk) write(name, text string) {
	d.must(os.MkdirAll(filepath.Dir(d.path(name)), 0o755))
	d.must(os.WriteFile(d.path(name), []byte(text), 0o640))
}

func (d disk) cutAfter(n int) { d.must(os.WriteFile(d.steps, []byte(strconv.Itoa(n)+"\n"), 0o600)) }

func (d disk) Run(ctx context.Context, c host.Cmd) (host.Result, error) {
	moved := strings.NewReplacer("/var/lib/clusterctl", d.path("state"), resource.RebootMarker, d.path("state/reboot"))
	ops, err := io.ReadAll(c.Stdin)
	d.must(err)
	cmd := exec.CommandContext(ctx, "sh", "-c", cutScript+moved.Replace(c.Args[2]))
	cmd.Stdin, cmd.Env, cmd.SysProcAttr = strings.NewReader(moved.Replace(string(ops))), []string{"STEPS=" + d.steps}, &syscall.SysProcAttr{Setpgid: true}
	if out, err := cmd.CombinedOutput(); err != nil {
		return host.Result{}, fmt.Errorf("%w: %s", err, out)
	}
	return host.Result{}, nil
}

func (d disk) Put(_ context.Context, files ...host.File) error {
	for _, f := range files {
		r, err := f.Open()
		d.must(err)
		content, err := io.ReadAll(r)
		d.must(errors.Join(err, os.MkdirAll(filepath.Dir(f.Path), 0o755), os.WriteFile(d.steps+".put", content, f.Mode), os.Rename(d.steps+".put", f.Path)))
	}
	return nil
}

// tree describes everything below etc.
func (d disk) tree() map[string]string {
	out := map[string]string{}
	d.must(filepath.Walk(d.path("etc"), func(path string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		content, _ := os.ReadFile(path) // A directory has none.
		target, _ := os.Readlink(path)
		out[strings.TrimPrefix(path, d.root+"/")] = fmt.Sprint(info.Mode(), " ", string(content), target)
		return nil
	}))
	return out
}

func (d disk) entries() []string {
	found, err := filepath.Glob(d.path("state/originals/*.entry"))
	d.must(err)
	return found
}

func (d disk) writing(name, text string) []plan.Step {
	return []plan.Step{step(resource.File{Host: "w-1", Path: d.path(name), Mode: 0o600, Content: []byte(text), Setting: &resource.Setting{}}, plan.Update)}
}

func (d disk) reverting(name string) []plan.Step {
	return []plan.Step{step(resource.Original{Host: "w-1", Of: resource.KindFile, Name: d.path(name)}, plan.Delete)}
}

func (d disk) apply(steps []plan.Step) error {
	return Host(d.t.Context(), d, steps, func(plan.Step) {})
}

const oddName = `etc/a b/$(id) 'c' * "d"`

// originalStates prepare a path before the spec names it.
var originalStates = map[string]func(disk){
	"absent": func(disk) {},
	"file":   func(d disk) { d.write(oddName, "original") },
	"link": func(d disk) {
		d.must(errors.Join(os.Mkdir(d.path("etc/a b"), 0o755), os.Symlink("../keep", d.path(oddName))))
	},
}

func TestHostFileIsRevertedAfterAnInterruptionAtAnyStep(t *testing.T) {
	for name, prepare := range originalStates {
		t.Run(name, func(t *testing.T) {
			for n, cut := 0, true; cut; n++ {
				d := newDisk(t)
				prepare(d)
				before := d.tree()
				d.cutAfter(n)
				cut = false
				for _, steps := range [][]plan.Step{d.writing(oddName, "one"), d.writing(oddName, "two"), d.reverting(oddName)} {
					if d.apply(steps) != nil {
						cut = true
						d.must(d.apply(steps))
					}
				}
				if after := d.tree(); !maps.Equal(before, after) || len(d.entries()) > 0 {
					t.Fatalf("after a cut at step %d: got %v and the entries %v, want %v", n, after, d.entries(), before)
				}
				if !cut && n < 4 {
					t.Fatalf("only %d steps were interrupted", n)
				}
			}
		})
	}
}

func TestHostFileRollbackOfARemovalKeepsTheOriginal(t *testing.T) {
	for name, prepare := range originalStates {
		t.Run(name, func(t *testing.T) {
			for n, cut := 0, true; cut; n++ {
				d := newDisk(t)
				prepare(d)
				before := d.tree()
				removal := d.reverting(oddName)
				d.must(errors.Join(d.apply(d.writing(oddName, "ours")), Keep(t.Context(), d, removal), d.apply(removal)))
				d.cutAfter(n)
				cut = Revert(t.Context(), d, removal) != nil
				d.cutAfter(-1)
				if got := d.tree()[oddName]; !cut && got != "-rw------- ours" {
					t.Fatalf("the rollback left %q", got)
				}
				d.must(d.apply(removal))
				if after := d.tree(); !maps.Equal(before, after) {
					t.Fatalf("after a cut at step %d: got %v, want %v", n, after, before)
				}
			}
		})
	}
}

func TestHostFileRollbackOfAFirstWriteLeavesNoEntry(t *testing.T) {
	d := newDisk(t)
	before, steps := d.tree(), d.writing("etc/keep", "ours")
	d.must(errors.Join(Keep(t.Context(), d, steps), d.apply(steps), Revert(t.Context(), d, steps)))
	if after := d.tree(); !maps.Equal(before, after) || len(d.entries()) > 0 {
		t.Errorf("got %v and the entries %v, want %v", after, d.entries(), before)
	}
}

func TestHostFilesRemoveTheirSharedDirectory(t *testing.T) {
	d := newDisk(t)
	before := d.tree()
	for _, steps := range [][]plan.Step{d.writing("etc/new/a", "1"), d.writing("etc/new/b", "2"), d.reverting("etc/new/a"), d.reverting("etc/new/b")} {
		d.must(d.apply(steps))
	}
	if after := d.tree(); !maps.Equal(before, after) {
		t.Errorf("got %v, want %v", after, before)
	}
}

func TestHostFileIsNotDeletedOnAGuess(t *testing.T) {
	for name, c := range map[string]struct {
		damage func(d disk, entry string)
		says   string
	}{
		"no entry":      {func(d disk, entry string) { d.must(os.Remove(entry)) }, ""},
		"damaged entry": {func(d disk, entry string) { d.must(os.Truncate(entry, 10)) }, "is damaged"},
		"no copy":       {func(d disk, entry string) { d.must(os.Remove(strings.TrimSuffix(entry, "entry") + "copy")) }, "the saved original of"},
	} {
		d := newDisk(t)
		d.must(d.apply(d.writing("etc/keep", "ours")))
		c.damage(d, d.entries()[0])
		err := d.apply(d.reverting("etc/keep"))
		if got := d.tree()["etc/keep"]; got != "-rw------- ours" || (err == nil) != (c.says == "") || !strings.Contains(fmt.Sprint(err), c.says) {
			t.Errorf("%s: the file is %q, and the error is %v", name, got, err)
		}
	}
}

func TestHostFileThatWasEditedIsSetAside(t *testing.T) {
	d := newDisk(t)
	d.must(d.apply(d.writing("etc/new", "ours")))
	d.write("etc/new", "edited")
	d.must(d.apply(d.reverting("etc/new")))
	tree := d.tree()
	if aside := "etc/.new.modified-" + resource.Sum([]byte("edited"))[:12]; tree["etc/new"] != "" || tree[aside] != "-rw------- edited" {
		t.Errorf("got %v", tree)
	}
}
