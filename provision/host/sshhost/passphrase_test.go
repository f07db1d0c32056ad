package sshhost_test

import (
	"errors"
	"testing"

	"clusterctl/provision/host/sshhost"
	"clusterctl/provision/remedy"
)

func TestTheRemedyOfAFailedPassphrasePromptIsKept(t *testing.T) {
	key := newKey(t)
	inv := sixTries(t, key).Inventory("h1")
	inv.SSH.KeyPath = writeKey(t, t.TempDir(), "id", key, "secret phrase")
	h := open(t, inv, sshhost.Options{Passphrase: func(string) ([]byte, error) {
		return nil, remedy.With(errors.New("no terminal"), remedy.Do("use an agent"))
	}})
	if got := wantUnreachable(t, hello(t, h), "id: no terminal").Remedy; got.String() != "use an agent" {
		t.Errorf("remedy %q", got)
	}
}
