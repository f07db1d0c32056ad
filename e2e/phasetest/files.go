package phasetest

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"clusterctl/components/resource"
	"clusterctl/e2e/hosttest"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/plan"
	"clusterctl/provision/host"
)

// HostWithFiles runs scripts in a directory that stands for the root. A text that starts with -> is a relative link.
func HostWithFiles(t *testing.T, name string, files map[string]string) host.Host {
	t.Helper()
	root := t.TempDir()
	for file, text := range files {
		err := os.MkdirAll(filepath.Dir(root+file), 0o755)
		if target, link := strings.CutPrefix(text, "->"); link {
			err = errors.Join(err, os.Symlink(target, root+file))
		} else {
			err = errors.Join(err, os.WriteFile(root+file, []byte(text), 0o755))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	absolute := regexp.MustCompile(`(?m)(^|[ =])/`)
	h := hosttest.NewFake(name)
	h.Handle(func(ctx context.Context, c host.Cmd) (host.Result, error) {
		cmd := exec.CommandContext(ctx, "sh")
		for _, arg := range c.Args[1:] {
			cmd.Args = append(cmd.Args, absolute.ReplaceAllString(arg, "${1}"+root+"/"))
		}
		if c.Stdin != nil {
			paths, _ := io.ReadAll(c.Stdin)
			cmd.Stdin = strings.NewReader(absolute.ReplaceAllString(string(paths), "${1}"+root+"/"))
		}
		out, err := cmd.Output()
		if out = bytes.ReplaceAll(out, []byte(root), nil); c.Stdout != nil {
			_, _ = c.Stdout.Write(out)
		}
		return host.Result{Stdout: out}, err
	}, "sh")
	return h
}

// PlanWithFact plans resources that all have the same fact.
func PlanWithFact(fact resource.Fact, want ...resource.Resource) []engine.Planned {
	var steps []plan.Step
	for _, r := range want {
		steps = append(steps, plan.Diff([]resource.Resource{r}, resource.Facts{r.Key(): fact})...)
	}
	return []engine.Planned{{Waves: []engine.PlannedWave{{Batches: []plan.Batch{{Hosts: []string{""}, Steps: map[string][]plan.Step{"": steps}}}}}}}
}
