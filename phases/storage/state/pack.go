package state

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"clusterctl/pki"
	"clusterctl/provision/file"
	"clusterctl/provision/inventory"
)

// packed is what runs plan by, in one piece.
type packed struct {
	Secrets json.RawMessage            `json:"secrets"`
	Files   map[string]json.RawMessage `json:"files"` // by name
	SSH     map[string][]byte          `json:"ssh,omitempty"`

	Signatures [][]byte `json:"signatures,omitempty"` // earlier releases wrote none
}

// statement has the cluster's name only as a part of the identity, because a backup may be restored under another one.
func (p packed) statement() ([]byte, error) {
	return statement(PackedSuffix, p.Secrets, p.Files, p.SSH)
}

// sshName is where providers keep the keys that they have made: of logins, and of hosts.
const sshName = "ssh"

// packedNames are the only files that a packed state may have, apart from the cluster's keys and the SSH keys.
var packedNames = []string{identityName, inventoryName, madeName}

// unpackedName says that the state came from beside a backup, and that nothing was done with it yet.
const unpackedName = "unpacked"

// Pack returns all that runs plan by, encrypted for the recipients that the spec names: without it a backup of etcd is of
// no use where the state is lost. It is nil where the spec names nobody.
func (d *Dir) Pack() ([]byte, error) { return d.pack(nil) }

// pack is Pack with newer keys than the stored ones, unless newer is nil.
func (d *Dir) pack(newer *pki.Secrets) ([]byte, error) {
	if !d.Sealed.on() {
		return nil, nil
	}
	keys, _, found, err := d.plainSecrets()
	if err == nil && newer != nil {
		keys, err = newer.Encode()
	}
	if err != nil || !found {
		return nil, err
	}
	all := packed{Secrets: keys, Files: map[string]json.RawMessage{}}
	for _, name := range packedNames {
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
	if delete(all.SSH, signatureName); len(all.SSH) == 0 {
		all.SSH = nil // as it is read back
	}
	if message, err := all.statement(); err == nil && d.problem() == "" {
		all.Signatures, _ = d.Sealed.sign(message, nil) // A backup is worth keeping without a signature.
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

// Accept notes that hosts may get what the state says from now on. It stores a borrowed state.
func (d *Dir) Accept() error {
	if err := d.endLoan(); err != nil {
		return err
	}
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
	signed := d.hasSigned(all)
	if err := d.authenticate(); err != nil {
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
	if known, found := all.SSH[filepath.Base(knownHostsName)]; found {
		if err := d.SaveKnownHosts(known); err != nil {
			return err
		}
	}
	for name, data := range all.Files {
		if name == identityName && !signed {
			if data, _, err = withoutVerified(data); err != nil {
				return err
			}
		}
		if err := d.write(name, data); err != nil {
			return err
		}
	}
	return d.SaveSecrets(keys) // last: with them there is a state
}

// hasSigned reports whether a recipient has signed a packed state.
func (d *Dir) hasSigned(all packed) bool {
	message, err := all.statement()
	return err == nil && d.Sealed.verifies(message, all.Signatures)
}

// writeSSH follows no link that leads out of the directory of the SSH keys.
func (d *Dir) writeSSH(all packed) error {
	if delete(all.SSH, signatureName); len(all.SSH) == 0 {
		return nil
	}
	if err := file.WriteTree(d.file(sshName), all.SSH); err != nil {
		return fmt.Errorf("cannot restore the cluster state from the backup: %w", err)
	}
	return nil
}

// BorrowedIsSigned reports whether a recipient has signed the state that Borrow has read.
func (d *Dir) BorrowedIsSigned() bool { return d.loan != nil && d.loanSigned }

// PackedKeys returns the keys in what Pack returned, and stores nothing.
func (d *Dir) PackedKeys(sealed []byte) (*pki.Secrets, error) {
	_, keys, err := d.openPacked(sealed)
	return keys, err
}

// openPacked decrypts and validates a packed state. Encryption does not authenticate it: anyone who knows the recipients
// can write one.
func (d *Dir) openPacked(sealed []byte) (all packed, keys *pki.Secrets, err error) {
	text, err := d.Sealed.open(sealed)
	if err != nil {
		return all, nil, err
	}
	if err = json.Unmarshal(text, &all); err == nil {
		err = all.checkNames()
	}
	if err == nil {
		keys, err = pki.Decode(all.Secrets)
	}
	if err != nil {
		return all, nil, fmt.Errorf("cannot restore the cluster state from the backup: %w", err)
	}
	return all, keys, nil
}

// checkNames rejects the names that Pack never writes, among all those that become part of a path.
func (p packed) checkNames() error {
	for name := range p.SSH {
		if !fs.ValidPath(name) || name == "." {
			return fmt.Errorf("the path %q is outside the state directory", name)
		}
	}
	var id Identity
	var inv inventory.Inventory
	records := map[string]any{identityName: &id, inventoryName: &inv, madeName: new([]string)}
	for name, data := range p.Files {
		if !slices.Contains(packedNames, name) {
			return fmt.Errorf("%q is not a file of a cluster state", name)
		}
		if err := json.Unmarshal(data, records[name]); err != nil {
			return fmt.Errorf("%s is damaged: %w", name, err)
		}
	}
	for _, h := range slices.Concat(inv.Hosts, id.Uncleaned) {
		if !plainElement(h.Name) {
			return fmt.Errorf("%q is not a valid host name", h.Name)
		}
	}
	if id.Restore != nil && !plainElement(id.Restore.ID) {
		return fmt.Errorf("%q is not a valid ID of a restore", id.Restore.ID)
	}
	return nil
}
