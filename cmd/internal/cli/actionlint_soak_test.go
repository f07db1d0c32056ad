//go:build soak

package cli

import (
	"os/exec"
	"path/filepath"
	"testing"
)

// GitHub supports concurrency.queue, but actionlint 1.7.12 predates it: https://github.com/rhysd/actionlint/issues/657
const unknownQueueKey = `^unexpected key "queue" for "concurrency" section`

func TestWorkflowsPassActionlint(t *testing.T) {
	tools := filepath.Join(t.TempDir(), "tools")
	for _, args := range [][]string{
		{"micromamba", "create", "--quiet", "--yes", "--prefix", tools, "--channel", "conda-forge", "actionlint=1.7.12", "shellcheck"},
		{tools + "/bin/actionlint", "-shellcheck", tools + "/bin/shellcheck", "-ignore", unknownQueueKey,
			gitopsExample + ".github/workflows/clusters.yaml", repositoryRoot + "/.github/workflows/release.yaml", repositoryRoot + "/.github/workflows/pull-request.yaml"},
	} {
		if out, err := exec.CommandContext(t.Context(), args[0], args[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", args[0], err, out)
		}
	}
}
