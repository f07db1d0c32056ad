package state

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"clusterctl/provision/remedy"
)

const (
	// signatureName is the manifest of the state.
	signatureName = "signature.json"
	// sshSignatureName is the manifest of knownHostsName, which stays in the directory when the state is in a store.
	sshSignatureName = sshName + "/" + signatureName
	knownHostsName   = sshName + "/known_hosts"

	// missing is the digest of a file that does not exist.
	missing = ""
)

// signedNames are the files that signatureName covers in every location.
var signedNames = []string{sealedName, secretsName, readersName, identityName, inventoryName, madeName, rebootName, replacementName, migrationName}

// manifest is a signed list of files. It binds them to each other and to the name of a cluster.
type manifest struct {
	Cluster string `json:"cluster"`
	// Files has the valid SHA-256 digests by file name. A file has several while it is replaced. An unlisted file must not exist.
	Files      map[string][]string `json:"files"`
	Signatures [][]byte            `json:"signatures"`
}

// digests returns the valid digests of a file.
func (m manifest) digests(name string) []string {
	if listed, ok := m.Files[name]; ok {
		return listed
	}
	return []string{missing}
}

// signedSet is a manifest with the files that it covers, as one run sees them.
type signedSet struct {
	name     string            // of the manifest
	digests  map[string]string // of each covered file
	manifest manifest          // zero unless its signature is valid, or this run has written it
	problem  string            // why the files are not authentic; empty if they are
	verbatim map[string]string // the digests with CRLF line endings, which an earlier release may have signed
}

// digestOf returns the digest of an existing file. An empty known_hosts accepts as few keys as a missing one.
// All signed files are text, whose line endings Git may convert.
func digestOf(name string, data []byte) string {
	if name == knownHostsName && len(data) == 0 {
		return missing
	}
	return versionOf(bytes.ReplaceAll(data, []byte("\r\n"), []byte("\n")))
}

// isEmpty reports whether there is nothing to authenticate. The host keys of a state that has yet to move here have their
// own manifest.
func (s *signedSet) isEmpty() bool {
	for name, digest := range s.digests {
		if digest != missing && (name != knownHostsName || s.name == sshSignatureName) {
			return false
		}
	}
	return true
}

// vouchesFor reports whether the manifest lists a file as it is.
func (s *signedSet) vouchesFor(name string) bool {
	return s.manifest.Files != nil && s.matches(s.manifest, name)
}

// matches reports whether a manifest lists a file as it is.
func (s *signedSet) matches(m manifest, name string) bool {
	verbatim, exists := s.verbatim[name]
	return slices.Contains(m.digests(name), s.digests[name]) || exists && slices.Contains(m.digests(name), verbatim)
}

// current returns the list of exactly the files that exist.
func (s *signedSet) current() map[string][]string {
	files := map[string][]string{}
	for name, digest := range s.digests {
		if digest != missing {
			files[name] = []string{digest}
		}
	}
	return files
}

// authenticate checks all signed files before a run uses the first one. It is the only guard against a writer of the state.
func (d *Dir) authenticate() error {
	if !d.Sealed.on() {
		return nil
	}
	if d.signed == nil {
		covered := signedNames
		if d.Shared == nil {
			covered = append(slices.Clone(covered), knownHostsName)
		}
		state, err := d.loadSigned(signatureName, covered)
		if err != nil {
			return err
		}
		hostKeys, err := d.loadSigned(sshSignatureName, []string{knownHostsName})
		if err != nil {
			return err
		}
		d.signed = []*signedSet{state, hostKeys}
	}
	if problem := d.problem(); problem != "" && !d.AllowUnverified {
		return remedy.With(remedy.Refuse("%s", problem), d.gitRepair().Then("if you have upgraded clusterctl, changed spec.state.ageRecipients or edited the state, review and sign it").Run("clusterctl", "state", "trust", "SPEC").
			Then("otherwise check who has written the state, and restore a trusted copy"))
	}
	return nil
}

// gitRepair is the remedy for files that Git has separated from their valid signature.
func (d *Dir) gitRepair() remedy.Steps {
	if d.Shared != nil || !slices.ContainsFunc(d.signed, func(s *signedSet) bool { return s.problem != "" && s.manifest.Files != nil }) {
		return nil
	}
	return remedy.Do("if you have stashed a part of the state, apply the stash").Run("git", "stash", "pop").
		Then("if a commit lacks a new file of the state, add it in the checkout that made the commit").Run("git", "add", d.path)
}

// problem returns why the loaded state is not authentic, or "".
func (d *Dir) problem() string {
	for _, s := range d.signed {
		if s.problem != "" {
			return fmt.Sprintf("cannot authenticate the cluster state in %v: %s", d, s.problem)
		}
	}
	return ""
}

func (d *Dir) loadSigned(name string, covered []string) (*signedSet, error) {
	text, _, err := d.fetch(name)
	if err != nil {
		return nil, err
	}
	s := &signedSet{name: name, digests: map[string]string{}, verbatim: map[string]string{}}
	for _, file := range covered {
		data, found, err := d.fetch(file)
		if err != nil {
			return nil, err
		}
		if s.digests[file] = missing; found {
			s.digests[file], s.verbatim[file] = digestOf(file, data), versionOf(data)
		}
	}
	if s.manifest, s.problem = d.judge(s, text); s.isEmpty() {
		s.problem = ""
	}
	if s.problem != "" { // Another run may have replaced the files while they were read.
		_, _, err = d.fetch(name)
	}
	return s, err
}

// judge returns a manifest in text that is valid, and why it does not vouch for the files of s. After a merge, text has
// the manifests of both sides, and one that vouches for all files is enough.
func (d *Dir) judge(s *signedSet, text []byte) (valid manifest, problem string) {
	problem = s.name + " is missing or has no signature"
	for manifests := json.NewDecoder(bytes.NewReader(text)); problem != ""; {
		var m manifest
		if manifests.Decode(&m) != nil || len(m.Signatures) == 0 {
			break
		}
		valid, problem = d.judgeManifest(s, m)
	}
	return valid, problem
}

func (d *Dir) judgeManifest(s *signedSet, m manifest) (valid manifest, problem string) {
	if message, err := statement(s.name, m.Cluster, m.Files); err != nil || !d.Sealed.verifies(message, m.Signatures) {
		return manifest{}, s.name + " is not signed by a key in spec.state.ageRecipients"
	}
	if m.Cluster != d.cluster() {
		return manifest{}, "it belongs to cluster " + m.Cluster
	}
	var differences []string
	for _, name := range slices.Sorted(maps.Keys(s.digests)) {
		switch {
		case s.matches(m, name):
		case s.digests[name] == missing:
			differences = append(differences, name+" is missing, but the signature lists it")
		case slices.Equal(m.digests(name), []string{missing}):
			differences = append(differences, name+" was added after the state was signed")
		default:
			differences = append(differences, name+" was changed after the state was signed")
		}
	}
	return m, strings.Join(differences, ", and ")
}

// covering returns the sets that cover a file.
func (d *Dir) covering(name string) (out []*signedSet) {
	for _, s := range d.signed {
		if _, covered := s.digests[name]; covered && d.Sealed.on() {
			out = append(out, s)
		}
	}
	return out
}

// change signs a file's next digest around the function that writes or deletes it. The manifests accept both versions
// meanwhile, so the state stays valid if the run ends at any point.
func (d *Dir) change(name, digest string, do func() error) error {
	if err := d.dropUnsigned(); err != nil {
		return err
	}
	for _, s := range d.covering(name) {
		if err := d.alsoAccept(s, digest, name); err != nil {
			return err
		}
	}
	if err := do(); err != nil {
		return err
	}
	for _, s := range d.covering(name) {
		s.digests[name] = digest
		if err := d.publish(s, s.current()); err != nil {
			return err
		}
	}
	return nil
}

// alsoAccept adds a digest to files of a manifest. It keeps those that another run has announced, because that run may win.
func (d *Dir) alsoAccept(s *signedSet, digest string, names ...string) error {
	files := s.current()
	for _, name := range names {
		digests := []string{s.digests[name], digest}
		if s.manifest.Files != nil {
			digests = append(digests, s.manifest.digests(name)...)
		}
		files[name] = slices.Compact(slices.Sorted(slices.Values(digests)))
	}
	return d.publish(s, files)
}

// publish signs and stores a manifest, unless it has this content and this run's signatures already. A run without a
// private key can create a state, but cannot replace a signature.
func (d *Dir) publish(s *signedSet, files map[string][]string) error {
	next := manifest{Cluster: d.cluster(), Files: files}
	if reflect.DeepEqual(files, s.manifest.Files) {
		next.Signatures = s.manifest.Signatures
	}
	message, err := statement(s.name, next.Cluster, next.Files)
	if err != nil {
		return err
	}
	next.Signatures, err = d.Sealed.sign(message, next.Signatures)
	if reflect.DeepEqual(next, s.manifest) {
		return nil
	}
	if _, noKey := errors.AsType[*SealedError](err); err != nil && (!noKey || len(s.manifest.Signatures) > 0) {
		return cannotSign(err)
	}
	text, err := json.Marshal(next) // On one line, so that a union merge keeps each manifest whole.
	if err != nil {
		return err
	}
	if _, _, err := d.fetch(s.name); err != nil {
		return err
	}
	if err := d.put(s.name, append(text, '\n')); err != nil {
		return err
	}
	s.manifest, s.problem = next, ""
	return nil
}

func cannotSign(err error) error {
	return remedy.With(fmt.Errorf("cannot sign the cluster state: %w", err), remedy.Do("set CLUSTERCTL_AGE_IDENTITY to the private key of a recipient in spec.state.ageRecipients"))
}

// cosign adds this run's signatures to the files as it has read them. The state then stays valid without its other signers.
func (d *Dir) cosign() error {
	if err := d.dropUnsigned(); err != nil {
		return err
	}
	for _, s := range d.signed {
		if !s.isEmpty() && d.Sealed.on() {
			if err := d.publish(s, s.current()); err != nil {
				return err
			}
		}
	}
	return nil
}

// allowRemoval keeps the state valid while its files are deleted. A run without a private key deletes them regardless.
func (d *Dir) allowRemoval() error {
	if err := d.authenticate(); err != nil {
		return err
	}
	_ = d.dropUnsigned() // A damaged identity must not prevent its own removal.
	for _, s := range d.signed {
		if s.isEmpty() {
			continue
		}
		err := d.alsoAccept(s, missing, slices.Collect(maps.Keys(s.digests))...)
		if _, noKey := errors.AsType[*SealedError](err); err != nil && !noKey {
			return err
		}
	}
	return nil
}

// SaveKnownHosts stores the host keys of the machines that a provider has created.
func (d *Dir) SaveKnownHosts(data []byte) error {
	if err := d.authenticate(); err != nil {
		return err
	}
	have, _, err := d.load(knownHostsName)
	if err != nil {
		return err
	}
	digest := digestOf(knownHostsName, data)
	outdated := func(s *signedSet) bool { return s.digests[knownHostsName] != digest }
	if digestOf(knownHostsName, have) == digest && !slices.ContainsFunc(d.covering(knownHostsName), outdated) {
		return nil
	}
	return d.change(knownHostsName, digest, func() error { return d.put(knownHostsName, data) })
}
