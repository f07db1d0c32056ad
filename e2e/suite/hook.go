package main

import (
	"bytes"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"clusterctl/provision/file"
)

//go:embed commit-msg.sh
var hook []byte

// offerHook installs the Git hook that adds waiting results to the next commit, and says where the results are.
// It never replaces a hook, and leaves a core.hooksPath alone, because other repositories may share that directory.
func (r *record) offerHook(out io.Writer) error {
	waiting, err := r.waiting()
	if err != nil || len(waiting) == 0 {
		return err
	}
	path, err := git("rev-parse", "--git-path", "hooks/commit-msg")
	if err != nil {
		return err
	}
	_, statErr := os.Lstat(path)
	if shared, _ := git("config", "core.hooksPath"); shared == "" && errors.Is(statErr, fs.ErrNotExist) {
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), file.Write(path, hook, 0o755)); err != nil {
			return err
		}
		_, _ = fmt.Fprintf(out, "installed the Git hook %s\n", path)
	}
	next := "they will join your next commit"
	if installed, _ := os.ReadFile(path); !bytes.Contains(installed, []byte("soak-results")) && !bytes.Contains(installed, []byte("e2e/suite/commit-msg.sh")) {
		next = fmt.Sprintf(`to add them to your next commit, call e2e/suite/commit-msg.sh "$1" from %s`, path)
	}
	_, err = fmt.Fprintf(out, "uncommitted results: %d; %s; to commit them now, run: make soak-commit\n", len(waiting), next)
	return err
}
