package state

import (
	"bytes"
	"os"
	"testing"
)

func requireHostKey(t *testing.T, d *Dir, want string) {
	t.Helper()
	_, _, err := d.Identity()
	if check(t, err); d.HostKey("cp-1") != want {
		t.Errorf("the state supplies the host key %q, want %q", d.HostKey("cp-1"), want)
	}
}

func TestOnlyASignedIdentitySuppliesHostKeys(t *testing.T) {
	replaceKey := func(d *Dir) error {
		return os.WriteFile(d.file(identityName), bytes.ReplaceAll(read(t, d.file(identityName)), []byte("genuine"), []byte("altered")), fileMode)
	}
	for name, c := range map[string]struct {
		alter func(*Dir) error
		want  string
	}{
		"unchanged":            {func(*Dir) error { return nil }, "genuine"},
		"another file changed": {func(d *Dir) error { return os.Remove(d.file(inventoryName)) }, "genuine"},
		"key replaced":         {replaceKey, ""},
		"signature deleted":    {func(d *Dir) error { return os.Remove(d.file(signatureName)) }, ""},
	} {
		for how, sign := range map[string]func(*Dir) error{"trust": (*Dir).Sign, "emergency": func(d *Dir) error { return d.SaveInventory(hostsNamed("cp-2")) }} {
			t.Run(name+"/"+how, func(t *testing.T) {
				repository, first, second := committedState(t)
				d := first(repository)
				check(t, d.SaveIdentity(Identity{Name: "dev"}), d.SaveVerified(Verified{HostKeys: map[string]string{"cp-1": "genuine"}}), c.alter(d))
				d = second(repository)
				d.AllowUnverified = true
				requireHostKey(t, d, c.want)
				check(t, sign(d))
				requireHostKey(t, first(repository), c.want)
			})
		}
	}
}

func TestOnlyASignedBackupSuppliesHostKeys(t *testing.T) {
	own, stranger := newAgeKey(t), newAgeKey(t)
	recipients := []string{own.Recipient().String()}
	for want, signer := range map[string]Sealed{"genuine": as(t, recipients, own), "": as(t, append(recipients, stranger.Recipient().String()), stranger)} {
		source := runAs(Open(t.TempDir()+"/c.yaml", "dev"), signer)
		check(t, source.SaveSecrets(newSecrets(t)), source.SaveIdentity(Identity{Name: "dev"}), source.SaveVerified(Verified{HostKeys: map[string]string{"cp-1": "genuine"}}))
		packed, err := source.Pack()
		check(t, err)
		d := runAs(Open(t.TempDir()+"/c.yaml", "dev"), as(t, recipients, own))
		release, err := d.Borrow(packed)
		check(t, err)
		requireHostKey(t, d, want)
		check(t, d.Accept())
		release()
		requireHostKey(t, runAs(d, as(t, recipients, own)), want)
	}
}
