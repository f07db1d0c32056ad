package state

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"filippo.io/age"
	"filippo.io/age/armor"

	"clusterctl/pki"
	"clusterctl/provision/file"
	"clusterctl/provision/remedy"
)

// Secrets reads the cluster's secrets; false when there are none yet. A file that cannot be read
// or is damaged is an error and never "none": new keys would lock everybody out of the cluster.
func (d *Dir) Secrets() (*pki.Secrets, bool, error) {
	data, name, found, err := d.plainSecrets()
	if err != nil || !found {
		return nil, false, err
	}
	s, err := pki.Decode(data)
	if _, newer := errors.AsType[*pki.NewerError](err); newer {
		return nil, false, fmt.Errorf("cannot read %s: %w", d.where(name), err)
	}
	if err != nil {
		return nil, false, damaged(d.where(name), err)
	}
	return s, true, nil
}

// Encrypted reports whether the stored secrets are.
func (d *Dir) Encrypted() (bool, error) {
	_, found, err := d.read(sealedName)
	return found, err
}

// plainSecrets reads the file that the spec asks for, or else the other: one that was written
// before the spec changed. A run that writes puts the right one in place.
func (d *Dir) plainSecrets() (data []byte, name string, found bool, err error) {
	names := []string{secretsName, sealedName}
	if d.Sealed.on() {
		names = []string{sealedName, secretsName}
	}
	for _, name := range names {
		data, found, err := d.read(name)
		if err != nil {
			return nil, name, false, err
		}
		if !found {
			continue
		}
		if name == sealedName {
			if data, err = d.open(data); err != nil {
				return nil, name, false, d.cannotOpen(err)
			}
		}
		return data, name, true, nil
	}
	return nil, "", false, d.misplaced()
}

// opened is what encrypted secrets hold, by the file's version: to open them may take a question, and needs a
// private key that a machine which has only just encrypted them may lack.
type opened struct {
	version string
	data    []byte
}

// open decrypts the content of the encrypted file, once a version.
func (d *Dir) open(sealed []byte) ([]byte, error) {
	version := d.decided[sealedName]
	if d.opened.version == version {
		return d.opened.data, nil
	}
	data, err := d.Sealed.open(sealed)
	if err == nil {
		d.opened = opened{version, data}
	}
	return data, err
}

func damaged(file string, err error) error {
	return remedy.With(fmt.Errorf("%s is damaged (%w), so the cluster's keys cannot be read", file, err), remedy.Do("restore it from a backup"))
}

func (d *Dir) cannotOpen(err error) error {
	if _, told := errors.AsType[*remedy.Error](err); told {
		return fmt.Errorf("cannot open %s: %w", d.where(sealedName), err)
	}
	if _, locked := errors.AsType[*SealedError](err); locked {
		readers, _, _ := d.read(readersName) // only for the message
		if _, kept, _ := d.read(sealedName + previousSuffix); kept {
			err = remedy.With(err, remedy.Do("if the last change of recipients was a mistake, use the copy in %s (docs/guides/state.md)", d.PreviousKeys()))
		}
		return remedy.With(fmt.Errorf("cannot open %s: %w", d.where(sealedName), err),
			remedy.Do("set CLUSTERCTL_AGE_IDENTITY to the private key, or key file, for one of these recipients:\n%s", bytes.TrimSpace(readers)).
				Then("to become a recipient, have one of them add your public key to spec.state.ageRecipients and run up"))
	}
	return damaged(d.where(sealedName), err)
}

// where names a file for people.
func (d *Dir) where(name string) string {
	if d.shares(name) {
		return fmt.Sprint(d.Shared) + name
	}
	return d.file(name)
}

// SaveSecrets stores the secrets; it returns when they are safe. What is stored already is left
// alone: encrypting gives other bytes each time.
func (d *Dir) SaveSecrets(s *pki.Secrets) error {
	data, err := s.Encode()
	if err != nil {
		return err
	}
	name, save, others := secretsName, d.savePlain, []string{sealedName, readersName, signatureName}
	if d.Sealed.on() {
		name, save, others = sealedName, d.saveSealed, []string{secretsName}
	}
	_, found, err := d.read(name)
	if err == nil {
		err = errors.Join(d.recordLeak(), d.recordDepartures())
	}
	if err != nil {
		return err
	}
	if err := save(data); err != nil {
		return err
	}
	err = d.drop(others...)
	if _, changed := errors.AsType[*ChangedError](err); changed && !found { // keys of two runs, one's encrypted: theirs stay
		return errors.Join(err, d.remove(name))
	}
	if err == nil && d.Sealed.on() {
		err = d.write(readersName, d.Sealed.readers())
	}
	if err == nil {
		err = d.cosign()
	}
	if err != nil {
		return err
	}
	return d.dropPrevious()
}

func (d *Dir) savePlain(data []byte) error { return d.write(secretsName, data) }

func (d *Dir) saveSealed(data []byte) error {
	have, name, found, err := d.plainSecrets()
	if err != nil {
		return err
	}
	readers, _, err := d.read(readersName)
	if err != nil {
		return err
	}
	if found && name == sealedName && bytes.Equal(have, data) && bytes.Equal(readers, d.Sealed.readers()) {
		return nil
	}
	sealed, err := d.Sealed.seal(data)
	if err == nil {
		err = d.keepPrevious()
	}
	if err != nil {
		return err
	}
	if err := d.write(sealedName, sealed); err != nil {
		return err
	}
	d.opened = opened{d.decided[sealedName], data}
	return nil
}

// drop deletes files that stand for nothing any more.
func (d *Dir) drop(names ...string) error {
	for _, name := range names {
		_, found, err := d.read(name)
		if err == nil && found {
			err = d.remove(name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// remove deletes a file that is there.
func (d *Dir) remove(name string) error {
	return d.change(name, missing, func() error { return d.unlink(name) })
}

// unlink deletes a file without signing the change. The deletion is durable before a manifest relies on it.
func (d *Dir) unlink(name string) error {
	if d.shares(name) {
		if err := d.Shared.Remove(name); err != nil {
			return err
		}
	} else if err := errors.Join(os.Remove(d.file(name)), file.Sync(d.path)); err != nil {
		return fmt.Errorf("cannot remove %s: %w", d.file(name), err)
	}
	d.wrote(name, "")
	return nil
}

// Sealed is how secrets are encrypted: for whom, and who we are. The zero value encrypts nothing.
type Sealed struct {
	// Names are the recipients as the spec has them; they are not secret.
	Names      []string
	Recipients []age.Recipient
	// Identities gives the private keys that can open the secrets. It is called when there is
	// something to open. An error that has a remedy is told as it is. nil: there are none.
	Identities func() ([]age.Identity, error)
	// Unencrypted allows keys and snapshots in a bucket although there are no recipients.
	Unencrypted bool
}

func (s Sealed) on() bool { return len(s.Recipients) > 0 }

// readers is the content of the file that tells who can open the secrets.
func (s Sealed) readers() []byte { return []byte(strings.Join(s.Names, "\n") + "\n") }

// seal encrypts data, as text.
func (s Sealed) seal(data []byte) ([]byte, error) {
	if err := s.Exposure("the cluster's keys", nil).Err(); err != nil {
		return nil, err
	}
	var out bytes.Buffer
	text := armor.NewWriter(&out)
	w, err := age.Encrypt(text, s.Recipients...)
	if err == nil {
		_, err = w.Write(data)
	}
	if err == nil {
		err = w.Close()
	}
	if err == nil {
		err = text.Close()
	}
	if err != nil {
		return nil, fmt.Errorf("cannot encrypt the cluster state with the public keys in spec.state.ageRecipients: %w", err)
	}
	return out.Bytes(), nil
}

// open decrypts what seal gave.
func (s Sealed) open(data []byte) ([]byte, error) {
	if s.Identities == nil {
		return nil, &SealedError{errors.New("the cluster state is encrypted, and no private key was provided")}
	}
	ids, err := s.Identities()
	if _, told := errors.AsType[*remedy.Error](err); told {
		return nil, err
	}
	if err != nil {
		return nil, &SealedError{err}
	}
	r, err := age.Decrypt(armor.NewReader(bytes.NewReader(data)), ids...)
	if _, none := errors.AsType[*age.NoIdentityMatchError](err); none {
		return nil, &SealedError{errors.New("none of the provided private keys can decrypt the file")}
	}
	var out []byte
	if err == nil {
		out, err = io.ReadAll(r)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot decrypt: %w", err)
	}
	return out, nil
}

// Verify decrypts data, and discards the result.
func (s Sealed) Verify(data []byte) error {
	_, err := s.open(data)
	return err
}

// SealedError says that encrypted secrets cannot be opened here.
type SealedError struct{ Err error }

func (e *SealedError) Error() string { return e.Err.Error() }
func (e *SealedError) Unwrap() error { return e.Err }
