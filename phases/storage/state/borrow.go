package state

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"clusterctl/provision/file"
)

// borrowedSSHName marks the SSH keys as those of a borrowed state, so that a later command can delete what a killed one left.
const borrowedSSHName = "ssh.borrowed"

// Borrow reads the state from what Pack returned, until release is called or Accept stores it. Only missing SSH keys are on
// disk meanwhile, because providers and SSH libraries read files. release must be called even after an error.
func (d *Dir) Borrow(sealed []byte) (release func(), err error) {
	release = func() {
		d.borrowed, d.loan = nil, nil
		_ = d.returnSSH() // The mark stays, so the next command tries again.
	}
	all, _, err := d.openPacked(sealed)
	if err == nil {
		err = d.returnSSH()
	}
	if err == nil {
		err = d.authenticate() // before the borrowed host keys are on disk
	}
	if err != nil {
		return release, err
	}
	d.loanSigned = d.hasSigned(all)
	if _, err := os.Lstat(d.file(sshName)); errors.Is(err, fs.ErrNotExist) && len(all.SSH) > 0 {
		if err := d.make(); err != nil {
			return release, err
		}
		if err := file.Write(d.file(borrowedSSHName), nil, fileMode); err != nil {
			return release, fmt.Errorf("cannot use the SSH keys of the backup: %w", err)
		}
		if err := d.writeSSH(all); err != nil {
			return release, err
		}
	}
	d.borrowed, d.loan = map[string]json.RawMessage{secretsName: all.Secrets, sealedName: nil}, sealed
	for _, name := range packedNames {
		d.borrowed[name] = all.Files[name]
	}
	return release, nil
}

// endLoan stores a borrowed state, unless another run has written one meanwhile.
func (d *Dir) endLoan() error {
	if sealed := d.loan; sealed != nil {
		d.borrowed, d.loan = nil, nil
		if err := d.Unchanged(); err != nil {
			return err
		}
		if err := d.Unpack(sealed); err != nil {
			return err
		}
	}
	return d.returnSSH()
}

// returnSSH deletes borrowed SSH keys, unless a state has been stored that needs them.
func (d *Dir) returnSSH() error {
	if _, err := os.Lstat(d.file(borrowedSSHName)); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	stored, err := d.HasKeys()
	if err == nil && !stored {
		err = file.RemoveTree(d.file(sshName))
	}
	if err == nil {
		err = os.Remove(d.file(borrowedSSHName))
	}
	if err != nil {
		return fmt.Errorf("cannot delete the SSH keys that were read from a backup: %w", err)
	}
	return nil
}
