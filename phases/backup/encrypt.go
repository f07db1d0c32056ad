package backup

import (
	"errors"
	"fmt"
	"io"
	"os"

	"filippo.io/age"

	"clusterctl/phases/storage/state"
	"clusterctl/provision/remedy"
)

// encrypted ends the name of a snapshot in the bucket that is encrypted with age.
const encrypted = ".age"

// uploadEncrypted encrypts a snapshot into a temporary file next to it and uploads that.
func uploadEncrypted(to Copies, name, path string, recipients []age.Recipient) error {
	plain, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = plain.Close() }()
	content, err := age.EncryptReader(plain, recipients...)
	if err != nil {
		return err
	}
	temporary, err := os.OpenFile(path+encrypted, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(temporary.Name()) }()
	_, err = io.Copy(temporary, content)
	if err := errors.Join(err, temporary.Close()); err != nil {
		return fmt.Errorf("cannot encrypt %s: %w", path, err)
	}
	return to.Upload(name, temporary.Name())
}

// downloadEncrypted writes the decrypted snapshot to path, which appears only if all of it is authentic.
func downloadEncrypted(from Copies, name, path string, dir *state.Dir) error {
	if err := from.Download(name, path+encrypted); err != nil {
		return err
	}
	defer func() { _ = os.Remove(path + encrypted) }()
	err := dir.Sealed.DecryptFile(path+encrypted, path)
	if err == nil {
		return nil
	}
	err = fmt.Errorf("cannot decrypt %s%s: %w", from, name, err)
	if _, locked := errors.AsType[*state.SealedError](err); locked {
		return remedy.With(err, remedy.Do("set CLUSTERCTL_AGE_IDENTITY to an age private key whose public key was in spec.state.ageRecipients when the backup was taken"))
	}
	return err
}
