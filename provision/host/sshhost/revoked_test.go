package sshhost_test

import (
	"errors"
	"testing"

	"clusterctl/e2e/hosttest"
	"clusterctl/provision/host"
	"clusterctl/provision/host/sshhost"
	"clusterctl/provision/host/sshkey"
)

func TestRevokedKeyStillOpensAHostThatLacksTheNewOne(t *testing.T) {
	key := newKey(t)
	inv := sixTries(t, key).Inventory("h1")
	path := writeKey(t, t.TempDir(), "id_ed25519", key, "")
	for range 2 {
		if _, err := sshkey.Replace(path, "test"); err != nil {
			t.Fatal(err)
		}
	}
	inv.SSH.KeyPath = path
	if err := hello(t, open(t, inv, sshhost.Options{})); err != nil {
		t.Error(err)
	}
	inv.SSH.KeyPath, inv.SSH.Identities, inv.SSH.IdentitiesOnly = "", []string{path}, true
	if err := hello(t, open(t, inv, sshhost.Options{})); !errors.Is(err, host.ErrKeysRefused) {
		t.Errorf("a login with only the new key: %v", err)
	}
}

func TestKeyThatLacksItsSecondFactorIsNotRefused(t *testing.T) {
	inv := hosttest.NewServer(t, hosttest.ServerOptions{Code: "123456"}).Inventory("h1")
	inv.SSH.KeyPath = keyFile(t, "")
	if err := hello(t, open(t, inv, sshhost.Options{})); err == nil || errors.Is(err, host.ErrKeysRefused) {
		t.Errorf("error %v", err)
	}
}
