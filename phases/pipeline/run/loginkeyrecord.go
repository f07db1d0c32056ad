package run

import (
	"errors"
	"io/fs"
	"os"
	"slices"

	"clusterctl/phases/storage/state"
	"clusterctl/provision"
	"clusterctl/provision/host/sshkey"
	"clusterctl/provision/remedy"
)

// Whoever can write the state directory can add or replace the SSH key files. A run therefore gives hosts only a key whose
// public half is in the identity, which is signed.

// RevokedLoginKeys returns the files of the keys that the identity lists as revoked. It returns none unless this machine
// also has the key that replaces them.
func RevokedLoginKeys(dir *state.Dir) ([]string, error) {
	id, _, err := dir.Identity()
	path := provision.LoginKeyPath(dir.Path())
	if err != nil || len(id.LoginKey.Revoked) == 0 || !isOneOf(path, id.LoginKey.Current) {
		return nil, err
	}
	files, err := sshkey.Revoked(path)
	return slices.DeleteFunc(files, func(name string) bool { return !isOneOf(name, id.LoginKey.Revoked...) }), err
}

func isOneOf(path string, publicKeys ...string) bool {
	public, err := sshkey.Public(path)
	return err == nil && slices.Contains(publicKeys, public)
}

// recordReplacement stores that a new key replaces all earlier ones on this machine.
func (r *Run) recordReplacement(path, public string) error {
	files, err := sshkey.Revoked(path)
	if err != nil {
		return err
	}
	record := state.LoginKey{Current: public}
	for _, name := range files {
		old, err := sshkey.Public(name)
		if err != nil {
			return err
		}
		record.Revoked = append(record.Revoked, old)
	}
	return r.State.SaveLoginKey(record)
}

// planLoginKey refuses a generated key that the identity does not list, and finds out whether the run replaces the key.
func (r *Run) planLoginKey() error {
	_, err := os.Lstat(provision.LoginKeyPath(r.State.Path()))
	r.lacksLoginKey = errors.Is(err, fs.ErrNotExist)
	if r.lacksLoginKey {
		return nil
	}
	revoked, err := RevokedLoginKeys(r.State)
	if err != nil {
		return err
	}
	r.replacesLoginKey = r.mayReplaceLoginKey() && (r.LoginKey.IsDue() || len(revoked) > 0 && r.Intent.Whole())
	return r.checkLoginKey()
}

// installsLoginKey reports whether the provider puts the generated key on the machines of a cluster with a signed state.
func (r *Run) installsLoginKey() bool {
	p := r.Spec.Spec.Provider
	return len(r.Spec.Spec.State.AgeRecipients) > 0 && (p.Local != nil || p.Cloud() != nil && p.Cloud().KeyPath == "")
}

// checkLoginKey stops neither a diagnosis nor the commands that accept an unsigned state.
func (r *Run) checkLoginKey() error {
	if !r.installsLoginKey() || r.lacksLoginKey || r.State.AllowUnverified || r.Intent.Diagnostic {
		return nil
	}
	id, _, err := r.State.Identity()
	path := provision.LoginKeyPath(r.State.Path())
	if err != nil || id.LoginKey.Current == "" || isOneOf(path, id.LoginKey.Current) {
		return err
	}
	return remedy.With(remedy.Refuse("%s is not the SSH key that the signed state lists", path),
		remedy.Do("copy the current key from the operator who last replaced it, or finish an interrupted revocation").Run("clusterctl", "certs", "revoke", r.Spec.Path, "--leaked", "state"))
}

// recordLoginKey lists a key that the provider has just generated, or that an earlier release has not listed.
func (r *Run) recordLoginKey() error {
	if !r.installsLoginKey() {
		return nil
	}
	id, _, err := r.State.Identity()
	if err != nil || id.LoginKey.Current != "" && !r.lacksLoginKey {
		return err
	}
	id.LoginKey.Current, err = sshkey.Public(provision.LoginKeyPath(r.State.Path()))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return r.State.SaveLoginKey(id.LoginKey)
}
