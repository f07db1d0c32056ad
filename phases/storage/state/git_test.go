package state

import (
	"bytes"
	"iter"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func git(t *testing.T, dir string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "git", append([]string{"-C", dir, "-c", "user.name=test", "-c", "user.email=test@example.com"}, args...)...)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("git %v: %v: %s", args, err, out)
	}
}

// committedState returns a repository with a signed state, and how two operators open a clone of it.
func committedState(t *testing.T) (repository string, first, second func(clone string) *Dir) {
	one, other := newAgeKey(t), newAgeKey(t)
	both := []string{one.Recipient().String(), other.Recipient().String()}
	first = func(clone string) *Dir { return runAs(Open(filepath.Join(clone, "c.yaml"), "dev"), as(t, both, one)) }
	second = func(clone string) *Dir { return runAs(Open(filepath.Join(clone, "c.yaml"), "dev"), as(t, both, other)) }
	repository = t.TempDir()
	d := first(repository)
	check(t, d.SaveSecrets(newSecrets(t)), d.SaveInventory(hostsNamed("cp-1")), d.SaveKnownHosts([]byte("key\n")))
	git(t, repository, "init")
	git(t, repository, "add", ".")
	git(t, repository, "commit", "--message=state")
	return repository, first, second
}

func TestSignatureSurvivesWindowsLineEndings(t *testing.T) {
	repository, first, second := committedState(t)
	clone := filepath.Join(t.TempDir(), "clone")
	git(t, repository, "clone", "--config", "core.autocrlf=true", repository, clone)
	if !strings.Contains(string(read(t, second(clone).file(inventoryName))), "\r\n") {
		t.Fatal("Git has not converted the line endings")
	}
	check(t, readError(second(clone)), second(clone).SaveMade([]string{"cp-1"}))
	git(t, clone, "add", ".")
	git(t, clone, "commit", "--message=made")
	git(t, repository, "pull", clone)
	check(t, readError(first(repository)))
}

func TestSignatureSurvivesAMergeOfTwoFinishedRuns(t *testing.T) {
	repository, first, second := committedState(t)
	clone := filepath.Join(t.TempDir(), "clone")
	git(t, repository, "clone", repository, clone)
	for dir, d := range map[string]*Dir{repository: first(repository), clone: second(clone)} {
		check(t, d.SaveReboot(Reboot{Request: "all"}), d.FinishReboot())
		git(t, dir, "commit", "--all", "--allow-empty", "--message=rebooted")
	}
	git(t, repository, "pull", "--no-rebase", "--no-edit", clone)
	check(t, readError(first(repository)), readError(second(repository)), first(repository).SaveMade([]string{"cp-1"}), readError(second(repository)))
}

func TestRefusalSaysHowAFileDiffers(t *testing.T) {
	repository, first, _ := committedState(t)
	check(t, first(repository).SaveReboot(Reboot{Request: "all"}))
	git(t, repository, "stash")
	wantError(t, readError(first(repository)), "reboot.json was added after the state was signed; if you have stashed a part of the state, apply the stash: git stash pop")
	git(t, repository, "stash", "pop")
	check(t, readError(first(repository)), os.Remove(first(repository).file(rebootName)))
	wantError(t, readError(first(repository)), "reboot.json is missing")
}

func TestStateThatWasSignedWithWindowsLineEndingsOpens(t *testing.T) {
	repository, first, second := committedState(t)
	d := first(repository)
	check(t, d.authenticate())
	converted := []byte(strings.ReplaceAll(string(read(t, d.file(inventoryName))), "\n", "\r\n"))
	files := d.signed[0].current()
	files[inventoryName] = []string{versionOf(converted)} // The digest that eefd8f80 signs.
	check(t, d.publish(d.signed[0], files), os.WriteFile(d.file(inventoryName), converted, 0o600))
	check(t, readError(second(repository)), second(repository).SaveMade([]string{"cp-1"}), readError(first(repository)))
}

func TestReviewShowsWhatDiffersFromTheSignedState(t *testing.T) {
	repository, first, _ := committedState(t)
	signed := read(t, first(repository).file(inventoryName))
	changes := func(earlier ...[]byte) []string {
		d := first(repository)
		d.AllowUnverified, d.Earlier = true, func(string) iter.Seq[[]byte] { return slices.Values(earlier) }
		review, err := d.Review()
		if check(t, err); review.Problem == "" {
			t.Fatal("the state is authentic")
		}
		return review.Changes
	}
	check(t, os.WriteFile(first(repository).file(rebootName), []byte("{}"), fileMode))
	if got := changes(); len(got) > 0 {
		t.Errorf("the progress of a reboot has changed %q", got)
	}

	altered := bytes.ReplaceAll(signed, []byte("cp-1"), []byte("cp-9"))
	check(t, os.WriteFile(first(repository).file(inventoryName), altered, fileMode))
	if got := changes(altered, signed); len(got) != 2 || !strings.Contains(got[0], "cp-1") || !strings.Contains(got[1], "cp-9") {
		t.Errorf("with the signed version, the changes are %q", got)
	}
	if got := changes(altered); len(got) != 2 || !strings.Contains(got[0], inventoryName) || !strings.Contains(got[1], "cp-9") {
		t.Errorf("without the signed version, the changes are %q", got)
	}
	check(t, os.Remove(first(repository).file(signatureName)))
	if got := changes(signed); len(got) != 1 {
		t.Errorf("without a signature, the changes are %q", got)
	}
}
