package state

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"

	"clusterctl/pki"
	"clusterctl/provision/file"
)

// packed is what runs plan by, in one piece.
type packed struct {
	Secrets json.RawMessage            `json:"secrets"`
	Files   map[string]json.RawMessage `json:"files"` // by name
	SSH     map[string][]byte          `json:"ssh,omitempty"`
}

// sshName is where providers keep the keys that they have made: of logins, and of hosts.
const sshName = "ssh"

// unpackedName says that the state came from beside a backup, and that nothing was done with it yet.
const unpackedName = "unpacked"

// Pack returns all that runs plan by, encrypted for the recipients that the spec names: without it a backup of etcd is of
// no use where the state is lost. It is nil where the spec names nobody.
func (d *Dir) Pack() ([]byte, error) {
	if !d.Sealed.on() {
		return nil, nil
	}
	keys, _, found, err := d.plainSecrets()
	if err != nil || !found {
		return nil, err
	}
	all := packed{Secrets: keys, Files: map[string]json.RawMessage{}}
	for _, name := range []string{identityName, inventoryName, madeName} {
		data, found, err := d.read(name)
		if err != nil {
			return nil, err
		}
		if found {
			all.Files[name] = data
		}
	}
	if all.SSH, err = readTree(d.file(sshName)); err != nil {
		return nil, fmt.Errorf("cannot add the cluster state to the backup: %w", err)
	}
	text, err := json.Marshal(all)
	if err != nil {
		return nil, fmt.Errorf("cannot add the cluster state to the backup: %w", err)
	}
	return d.Sealed.seal(text)
}

// readTree returns the files below a directory by their paths there; none where it is missing.
func readTree(dir string) (map[string][]byte, error) {
	out := map[string][]byte{}
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() {
			return err
		}
		name, err := filepath.Rel(dir, path)
		if err == nil {
			out[name], err = os.ReadFile(path)
		}
		return err
	})
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return out, err
}

// Unpacked reports whether the state is one that Unpack has stored, and Accept was not called since: that of another
// backup may take its place.
func (d *Dir) Unpacked() bool {
	_, err := os.Stat(d.file(unpackedName))
	return err == nil || d.borrowed != nil
}

// Accept notes that hosts may get what the state says from now on.
func (d *Dir) Accept() error {
	if err := os.Remove(d.file(unpackedName)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("cannot start changing the cluster, because the temporary file %s cannot be deleted: %w", d.file(unpackedName), errors.Unwrap(err))
	}
	return nil
}

// Unpack stores what Pack returned, where there is no state or one that is Unpacked. Without a private key that opens it
// the error is a *SealedError.
func (d *Dir) Unpack(sealed []byte) error {
	all, keys, err := d.openPacked(sealed)
	if err != nil {
		return err
	}
	if err := d.make(); err != nil {
		return err
	}
	if err := file.Write(d.file(unpackedName), nil, fileMode); err != nil {
		return fmt.Errorf("cannot restore the cluster state from the backup: %w", err)
	}
	if err := d.writeSSH(all); err != nil {
		return err
	}
	for name, data := range all.Files {
		if err := d.write(name, data); err != nil {
			return err
		}
	}
	return d.SaveSecrets(keys) // last: with them there is a state
}

func (d *Dir) writeSSH(all packed) error {
	for name, data := range all.SSH {
		path := filepath.Join(d.file(sshName), name)
		if !filepath.IsLocal(name) {
			return fmt.Errorf("cannot restore the cluster state from the backup: the path %q is outside the state directory", name)
		}
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), dirMode), file.Write(path, data, fileMode)); err != nil {
			return fmt.Errorf("cannot restore the cluster state from the backup: %w", err)
		}
	}
	return nil
}

// Borrow reads the state from what Pack returned until release is called. Only missing SSH keys are on disk meanwhile.
func (d *Dir) Borrow(sealed []byte) (release func(), err error) {
	all, _, err := d.openPacked(sealed)
	_, missing := os.Lstat(d.file(sshName))
	writes := err == nil && errors.Is(missing, fs.ErrNotExist) && len(all.SSH) > 0
	if writes {
		err = errors.Join(d.make(), d.writeSSH(all))
	}
	d.borrowed = map[string]json.RawMessage{secretsName: all.Secrets, sealedName: nil}
	maps.Copy(d.borrowed, all.Files)
	return func() {
		d.borrowed = nil
		if _, found, err := d.Secrets(); writes && !found && err == nil && !d.Unpacked() { // A restore may have begun meanwhile.
			_ = os.RemoveAll(d.file(sshName))
		}
	}, err
}

func (d *Dir) openPacked(sealed []byte) (all packed, keys *pki.Secrets, err error) {
	text, err := d.Sealed.open(sealed)
	if err != nil {
		return all, nil, err
	}
	if err = json.Unmarshal(text, &all); err == nil {
		keys, err = pki.Decode(all.Secrets)
	}
	if err != nil {
		return all, nil, fmt.Errorf("cannot restore the cluster state from the backup: %w", err)
	}
	return all, keys, nil
}
