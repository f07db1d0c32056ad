package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"

	"clusterctl/cmd/internal/view"
	"clusterctl/provision/event"
	"clusterctl/provision/host"
	"clusterctl/provision/spec"
)

// clustersDir has specs a, b and c, and other files.
func clustersDir(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"c", "a", "b"} {
		write(name+".yaml", strings.Replace(string(spec.Example("local")), "name: dev", "name: "+name, 1))
	}
	write("values.yaml", "replicas: 1\n")
	write("README.md", "apiVersion: clusterctl/v1alpha1\n")
	return dir
}

func TestDirectoryStandsForItsSpecs(t *testing.T) {
	dir := clustersDir(t)
	got, err := specPaths([]string{dir}, func(note string) { t.Error(note) })
	want := []string{filepath.Join(dir, "a.yaml"), filepath.Join(dir, "b.yaml"), filepath.Join(dir, "c.yaml")}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("%v, %v; want %v", got, err, want)
	}
	for _, args := range [][]string{{t.TempDir()}, {dir, filepath.Join(dir, "./b.yaml")}} {
		if _, err := specPaths(args, func(note string) { t.Error(note) }); exitCode(t.Context(), err) != exitUsage {
			t.Errorf("%v: error %v, want wrong usage", args, err)
		}
	}
}

// several runs do for the clusters of a directory and gives what was written.
func several(t *testing.T, format view.Format, table view.ClusterTable, do work) (stdout, stderr string, err error) {
	t.Helper()
	t.Setenv("CLUSTERCTL_CACHE", t.TempDir())
	var out, errOut bytes.Buffer
	o := &clusterOptions{ctx: t.Context(), streams: Streams{In: strings.NewReader(""), Out: &out, Err: &errOut}, log: slog.New(slog.DiscardHandler), parallel: 4, clusters: 2, format: format}
	err = o.each(t.Context(), []string{clustersDir(t)}, table, do)
	return out.String(), errOut.String(), err
}

func TestExitCodeOfSeveralClustersIsTheWorst(t *testing.T) {
	unreachable := &host.UnreachableError{Host: "h", Addr: "a", Err: errors.New("off")}
	for _, c := range []struct {
		of   map[string]error
		want int
	}{
		{nil, 0},
		{map[string]error{"b": ErrChanges}, 2},
		{map[string]error{"a": ErrChanges, "b": unreachable}, 4},
		{map[string]error{"a": unreachable, "b": errors.New("x"), "c": ErrChanges}, 1},
		{map[string]error{"a": errors.New("x"), "b": usagef("y")}, 3},
	} {
		_, _, err := several(t, view.Text, view.ClusterTable{}, func(_ context.Context, s *session) error { return c.of[s.Spec.Metadata.Name] })
		if got := exitCode(t.Context(), err); got != c.want {
			t.Errorf("%v: exit code %d, want %d", c.of, got, c.want)
		}
	}
}

func TestSeveralClustersAreBounded(t *testing.T) {
	var now, most atomic.Int32
	gate := make(chan struct{}, 1)
	_, _, err := several(t, view.Text, view.ClusterTable{}, func(context.Context, *session) error {
		n := now.Add(1)
		defer now.Add(-1)
		for old := most.Load(); n > old && !most.CompareAndSwap(old, n); old = most.Load() {
		}
		select { // two meet here, the third is late
		case gate <- struct{}{}:
		case <-gate:
		}
		return nil
	})
	if err != nil || most.Load() > 2 {
		t.Errorf("%d clusters at the same time, %v", most.Load(), err)
	}
}

func TestAnswersOfSeveralClustersAreOneTable(t *testing.T) {
	plan := func(_ context.Context, s *session) error {
		if s.Spec.Metadata.Name == "b" {
			return fmt.Errorf("b is broken")
		}
		p := view.Plan{Cluster: s.Spec.Metadata.Name, Phases: []view.PhasePlan{{Name: "os", Hosts: []view.HostPlan{{Host: "h", Steps: []view.Step{{Verb: view.Create, Kind: "file", Title: "/x"}}}}}}}
		return view.NewOutput(s.streams.Out, s.format).Plan(p, false)
	}
	out, _, err := several(t, view.Text, view.PlanTable(), plan)
	for _, want := range []string{"CLUSTER  SPEC", "1 to create on 1 host", "ok", "error (1)", "! b: b is broken"} {
		if !strings.Contains(out, want) {
			t.Errorf("the table lacks %q:\n%s", want, out)
		}
	}
	if err == nil || err.Error() != "1 of 3 clusters failed" {
		t.Errorf("error %v", err)
	}

	out, _, _ = several(t, view.JSON, view.PlanTable(), plan)
	var answer struct {
		Schema   string
		Clusters []struct {
			Cluster, Spec, Error string
			ExitCode             int
			Result               struct{ Summary view.Summary }
		}
	}
	if err := json.Unmarshal([]byte(out), &answer); err != nil {
		t.Fatalf("%v in\n%s", err, out)
	}
	if answer.Schema != "v1" || len(answer.Clusters) != 3 || answer.Clusters[0].Result.Summary.Total != 1 || answer.Clusters[1].ExitCode != 1 || answer.Clusters[1].Error == "" {
		t.Errorf("answer %+v", answer)
	}

	out, _, _ = several(t, view.Markdown, view.PlanTable(), plan)
	if !strings.Contains(out, "### Cluster a: 1 to create") || !strings.Contains(out, "### Cluster b: not planned") {
		t.Errorf("Markdown:\n%s", out)
	}
}

// TestAPlanThatFailsIsACommentToo, also where the directory has one spec.
func TestAPlanThatFailsIsACommentToo(t *testing.T) {
	t.Setenv("CLUSTERCTL_CACHE", t.TempDir())
	code, out, errOut := runCLI(t, "plan", filepath.Join(clustersDir(t), "a.yaml"), "-o", "markdown", "--out", filepath.Join(t.TempDir(), "plan.json"))
	if code == 0 || !strings.HasPrefix(out, "### Cluster a: not planned\n\n> **Error:** ") {
		t.Errorf("code %d, stdout %q, stderr %q", code, out, errOut)
	}
}

func TestLinesOfSeveralClustersSayWhoseTheyAre(t *testing.T) {
	speak := func(_ context.Context, s *session) error {
		to, stop := s.Progress()
		defer stop()
		to.Emit(eventNote("working"))
		return nil
	}
	_, errOut, err := several(t, view.JSON, view.ClusterTable{}, speak)
	if err != nil {
		t.Fatal(err)
	}
	seen := map[string]bool{}
	for line := range strings.Lines(errOut) {
		var l view.ProgressLine
		if err := json.Unmarshal([]byte(line), &l); err != nil || l.Schema != "v1" {
			t.Errorf("%v: %s", err, line)
		}
		seen[l.Cluster] = true
	}
	if len(seen) != 3 || seen[""] {
		t.Errorf("lines of %v", seen)
	}
	if _, errOut, _ = several(t, view.Text, view.ClusterTable{}, speak); !strings.Contains(errOut, "a: ") || !strings.Contains(errOut, "working") {
		t.Errorf("text lines:\n%s", errOut)
	}
}

// TestSeveralClustersAskOnTheTerminal, each for itself, and say what they wait for where a table tells the rest.
func TestSeveralClustersAskOnTheTerminal(t *testing.T) {
	t.Setenv("CLUSTERCTL_CACHE", t.TempDir())
	t.Setenv(sudoPasswordVariable, "")
	person, terminal := pseudoTerminal(t)
	if _, err := person.WriteString("one\ntwo\nthree\n"); err != nil {
		t.Fatal(err)
	}
	o := &clusterOptions{ctx: t.Context(), streams: Streams{In: terminal, Out: io.Discard, Err: terminal}, log: slog.New(slog.DiscardHandler), clusters: 3}
	var given sync.Map
	err := o.each(t.Context(), []string{clustersDir(t)}, view.PlanTable(), func(_ context.Context, s *session) error {
		s.ssh().Notice("cp-1", "touch the token")
		first, err := s.sudoPassword("cp-1")
		if again, _ := s.sudoPassword("cp-1"); again != first {
			t.Errorf("asked twice: %q and %q", first, again)
		}
		given.Store(first, true)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"one", "two", "three"} {
		if _, ok := given.Load(want); !ok {
			t.Errorf("no cluster has the password %q", want)
		}
	}
	if err := terminal.Close(); err != nil {
		t.Fatal(err)
	}
	shown, _ := io.ReadAll(person) // ends with an error, since nobody has the terminal any more
	for _, want := range []string{"a: sudo password on cp-1: ", "c: sudo password on cp-1: ", "touch the token"} {
		if !strings.Contains(string(shown), want) {
			t.Errorf("%q is not shown:\n%s", want, shown)
		}
	}
}

// pseudoTerminal returns where a person is, and the terminal in front of them: pts(4).
func pseudoTerminal(t *testing.T) (person, terminal *os.File) {
	t.Helper()
	person, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = person.Close() })
	if err := unix.IoctlSetPointerInt(int(person.Fd()), unix.TIOCSPTLCK, 0); err != nil {
		t.Fatal(err)
	}
	n, err := unix.IoctlGetInt(int(person.Fd()), unix.TIOCGPTN)
	if err != nil {
		t.Fatal(err)
	}
	if terminal, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", n), os.O_RDWR|unix.O_NOCTTY, 0); err != nil {
		t.Fatal(err)
	}
	return person, terminal
}

// TestFilesThatWereOpenToOthersAreTold: modes are set right, and whoever could read them may have.
func TestFilesThatWereOpenToOthersAreTold(t *testing.T) {
	for format, want := range map[view.Format]string{view.Text: "warning: ", view.JSON: `"kind":"warning"`} {
		_, errOut, err := several(t, format, view.ClusterTable{}, func(_ context.Context, s *session) error {
			path, err := s.State.WriteKubeconfig("admin", []byte("old"))
			if err == nil {
				err = os.Chmod(path, 0o644)
			}
			if err == nil {
				_, err = s.State.WriteKubeconfig("admin", []byte("new"))
			}
			return err
		})
		if err != nil || strings.Count(errOut, "admin.kubeconfig had insecure mode 0644, changed to 0600") != 3 || !strings.Contains(errOut, want) {
			t.Errorf("%s: %v\n%s", format, err, errOut)
		}
	}
}

func eventNote(text string) event.Event { return event.Event{Kind: event.Note, Text: text} }
