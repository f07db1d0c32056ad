//go:build soak

package simulation

import (
	"cmp"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

type edit struct{ file, from, to string }

// mutations take past fixes out of the product. To save time, only the generated histories that match a pattern are played.
var mutations = []struct {
	name, histories string
	edits           []edit
}{
	{"EmptyEtcd", `^found:1 grow.* lose-disk:cp-1`, []edit{
		{"components/etcd/etcd.go", "guard(host), permit(host)", ""},
		{"phases/model/plan/plan.go", "(resource.Clearing); ok", "(resource.Clearing); ok && false"},
		{"phases/join.go", "append(stop, rollback...)", "append(stop[:0], rollback...)"},
		{"phases/clients/etcdapi/split.go", "return a.status != nil && best", "return false && best"},
	}},
	{"RestoreSource", `lose-majority.* repair`, []edit{
		{"phases/pipeline/run/survey.go", "sources.From()", `"latest"`},
	}},
	{"ReturningMajority", `lose-majority.* repair`, []edit{
		{"phases/model/cluster/uncleaned.go", "seen observe.Evidence) bool {", "seen observe.Evidence) bool { return false"},
		{"phases/clients/etcdapi/split.go", "case a.recorded != b.recorded:", "case false:"},
	}},
	{"RotationEndsAPause", `upgrade:.* job:certificates`, []edit{
		{"phases/workflows/rotate/reissue.go", "if !w.Spec.Autoscales() {", "if w.Spec != nil {\nreturn false, nil\n} else {"},
		{"phases/pipeline/run/checks.go", "if len(others) == 0 {", "if true {"},
	}},
	{"VolumeOfAnUnreachableHost", `lose-login:w-2.* remove:w-2`, []edit{
		{"phases/checks/check/volumes.go", "case l.Host.Role == inventory.Etcd:", "case l.Host.Role == inventory.Etcd || l.Away:"},
	}},
}

func TestHistoriesFindPastFaults(t *testing.T) {
	for _, m := range mutations {
		t.Run(m.name, func(t *testing.T) {
			binary, relevant := mutate(t, m.edits), regexp.MustCompile(m.histories)
			for seed := uint64(1); seed <= 100; seed++ {
				actions := generate(seed)
				if !relevant.MatchString(strings.Join(actions, " ")) {
					continue
				}
				broken, _ := playWith(t, binary, actions)
				if t.Logf("seed %d: %s", seed, broken); !invariant.MatchString(broken) {
					continue
				}
				if broken, log := play(t, actions); broken != "" {
					t.Errorf("the history also fails with the fix:\n%s", log)
				}
				return
			}
			t.Error("no history finds the fault")
		})
	}
}

// mutate builds this package's tests with edits, and leaves the checkout unchanged.
func mutate(t *testing.T, edits []edit) (binary string) {
	overlay := struct{ Replace map[string]string }{map[string]string{}}
	for _, e := range edits {
		path := filepath.Join("../../..", e.file)
		source, err := os.ReadFile(cmp.Or(overlay.Replace[path], path)) // A file can have several edits.
		if must(t, err); strings.Count(string(source), e.from) != 1 {
			t.Fatalf("%s must contain %q once", e.file, e.from)
		}
		overlay.Replace[path] = filepath.Join(t.TempDir(), "edited.go")
		must(t, os.WriteFile(overlay.Replace[path], []byte(strings.Replace(string(source), e.from, e.to, 1)), 0o600))
	}
	binary = filepath.Join(t.TempDir(), "mutant")
	text, err := json.Marshal(overlay)
	must(t, errors.Join(err, os.WriteFile(binary+".json", text, 0o600)))
	if out, err := exec.CommandContext(t.Context(), "go", "test", "-c", "-vet=off", "-ldflags=-s -w", "-overlay", binary+".json", "-o", binary).CombinedOutput(); err != nil {
		t.Fatalf("%v:\n%s", err, out)
	}
	return binary
}
