package state

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"clusterctl/provision/file"
)

// ignoreName keeps the state of all clusters out of Git: whoever has it owns the clusters. Of a
// cluster whose secrets are encrypted, the files that may be committed are taken in again.
const ignoreName = ".gitignore"

// attributesName has Git join the journals and the signatures of runs that were committed side by side.
const attributesName = ".gitattributes"

// committed are the files that may be in Git when the secrets are encrypted, ofProvider what may of
// provision/cloud's.
var (
	committed  = []string{sealedName, readersName, identityName, inventoryName, madeName, journalName, rebootName, replacementName, signatureName}
	ofProvider = []string{"ssh/", knownHostsName, sshSignatureName}
)

// pluginDigests admits the digests of Pulumi plugins. They are no secret, so Git may have them for any state.
var pluginDigests = []string{"", "pulumi/", "pulumi/digests/", "pulumi/digests/*"}

// firstRun admits the marker of a cloud's unfinished first run, so that the next CI job can repair that run. It is only
// for states that travel with the repository: a checkout that had the marker but no state would take used machines for new.
var firstRun = []string{"pulumi/", "pulumi/first-run"}

// ignore tells Git what to do with the state.
func (d *Dir) ignore() error {
	inGit := d.Sealed.on() && d.Shared == nil
	err := d.tellGit(ignoreName, d.ignoreLines(inGit))
	if err == nil && inGit {
		err = d.tellGit(attributesName, []string{journalName + " merge=union", signatureName + " merge=union"})
	}
	if err != nil {
		return fmt.Errorf("cannot update .gitignore or .gitattributes for the state directory: %w", err)
	}
	return nil
}

// tellGit adds the lines that a file beside all states lacks.
func (d *Dir) tellGit(name string, want []string) error {
	path := filepath.Join(filepath.Dir(d.path), name)
	have, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	lines := strings.Split(strings.TrimSuffix(strings.ReplaceAll(string(have), "\r\n", "\n"), "\n"), "\n")
	if len(have) == 0 {
		lines = nil
	}
	count := len(lines)
	for _, line := range want {
		if !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	if len(lines) == count {
		return nil
	}
	return file.Write(path, []byte(strings.Join(lines, "\n")+"\n"), fileMode)
}

// ignoreLines are what the file must have: gitignore(5) lets the last pattern that fits decide.
func (d *Dir) ignoreLines(inGit bool) []string {
	lines := []string{"*"}
	var admitted []string
	if _, err := os.Stat(d.file("pulumi")); err == nil {
		admitted = pluginDigests
	}
	if inGit {
		lines = append(lines, "!/"+ignoreName, "!/"+attributesName)
		admitted = slices.Concat([]string{""}, committed, ofProvider, firstRun, admitted)
	} else if d.Sealed.on() { // A store does not hold the host keys, so other machines get them from Git.
		admitted = slices.Concat([]string{""}, ofProvider, firstRun, admitted)
	}
	for _, file := range admitted {
		lines = append(lines, d.admit(file))
	}
	return lines
}

// admit returns the pattern that stops Git from ignoring a file of this cluster, or its directory for "".
func (d *Dir) admit(name string) string { return "!/" + d.cluster() + "/" + name }

// forgetInGit makes Git ignore the files of a state that has moved to a store. The provider's files are still needed.
func (d *Dir) forgetInGit() error {
	path := filepath.Join(filepath.Dir(d.path), ignoreName)
	have, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	lines := strings.SplitAfter(string(have), "\n")
	kept := strings.Join(slices.DeleteFunc(lines, func(line string) bool {
		name, admitted := strings.CutPrefix(strings.TrimSpace(line), "!/"+filepath.Base(d.path)+"/")
		return admitted && slices.Contains(committed, name)
	}), "")
	if kept == string(have) {
		return nil
	}
	return file.Write(path, []byte(kept), fileMode)
}
