package cli

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"clusterctl/components/release"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/spec"
)

// originOf describes this process and its spec file for the history. It omits what it cannot find out.
func originOf(ctx context.Context, c *spec.Cluster) state.Origin {
	who := holder()
	origin := state.Origin{User: who.User, Machine: who.Machine, Actor: actor(), CIJob: ciJob(), Version: currentVersion(release.Supported).Version, SpecSHA256: c.Hash}
	if commit, err := gitBeside(ctx, c.File, "rev-parse", "--verify", "HEAD"); err == nil {
		origin.Commit, origin.CommitTime = commit, commitTime(ctx, c.File)
		origin.Modified = slices.ContainsFunc(append(c.Bases(), c.File), func(file string) bool {
			head, _ := gitBeside(ctx, file, "rev-parse", "--verify", "HEAD") // A base can be in another repository, or in none.
			_, untracked := gitBeside(ctx, file, "ls-files", "--error-unmatch", "--", ":(literal)"+filepath.Base(file))
			_, edited := gitBeside(ctx, file, "diff", "--quiet", "--no-ext-diff", "HEAD", "--", ".", ":(exclude,glob)**/.clusterctl/**")
			return head != commit || untracked != nil || edited != nil
		})
	}
	return origin
}

// commitTime returns the committer date of the checkout's commit as a Unix time, or 0 if it is unknown.
func commitTime(ctx context.Context, file string) int64 {
	text, _ := gitBeside(ctx, file, "rev-list", "--max-count=1", "--timestamp", "HEAD")
	var seconds int64
	_, _ = fmt.Sscan(text, &seconds)
	return seconds
}

// gitBeside runs Git in the directory of a file. Git must not search for the repository from there: committed files can
// look like a Git directory, whose configuration names programs. Git therefore starts at the root of the checkout.
func gitBeside(ctx context.Context, file string, args ...string) (string, error) {
	root, err := checkoutRoot(filepath.Dir(file))
	if err != nil {
		return "", err
	}
	options := []string{"--no-optional-locks", "-c", "safe.bareRepository=explicit", "-C"}
	gitDir, err := exec.CommandContext(ctx, "git", slices.Concat(options, []string{root, "rev-parse", "--absolute-git-dir"})...).Output()
	if err != nil { // Unlike --git-dir, this call also checks who owns the repository.
		return "", err
	}
	options = append(options, filepath.Dir(file), "--git-dir", strings.TrimSuffix(string(gitDir), "\n"), "--work-tree", root)
	out, err := exec.CommandContext(ctx, "git", append(options, args...)...).Output()
	return strings.TrimSpace(string(out)), err
}

// checkoutRoot returns the nearest directory at or above dir that contains .git, a name that Git never checks out.
func checkoutRoot(dir string) (string, error) {
	dir, err := filepath.Abs(dir)
	if err == nil {
		dir, err = filepath.EvalSymlinks(dir)
	}
	if err != nil {
		return "", err
	}
	for ; ; dir = filepath.Dir(dir) {
		if _, err := os.Lstat(filepath.Join(dir, ".git")); err == nil || dir == filepath.Dir(dir) {
			return dir, err
		}
	}
}

// actor returns the person behind a CI job or sudo, if there is one.
func actor() string {
	return firstVariable("GITHUB_TRIGGERING_ACTOR", "GITHUB_ACTOR", "GITLAB_USER_LOGIN", "SUDO_USER")
}

func ciJob() string {
	if run := os.Getenv("GITHUB_RUN_ID"); run != "" {
		return os.Getenv("GITHUB_SERVER_URL") + "/" + os.Getenv("GITHUB_REPOSITORY") + "/actions/runs/" + run
	}
	return firstVariable("CI_JOB_URL", "BUILDKITE_BUILD_URL", "CIRCLE_BUILD_URL", "BUILD_URL")
}

func firstVariable(names ...string) string {
	for _, name := range names {
		if value := os.Getenv(name); value != "" {
			return value
		}
	}
	return ""
}
