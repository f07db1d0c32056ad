//go:build soak

package cloud

import (
	"encoding/base64"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"

	"clusterctl/provision"
	"clusterctl/provision/host/sshkey"
)

// holdersOf returns the names of the cloud's resources that have a public key in their inputs, plain or in base64.
func (b *bench) holdersOf(key string) (names []string) {
	b.t.Helper()
	things, err := b.world.Things()
	if err != nil {
		b.t.Fatal(err)
	}
	for _, thing := range things {
		text, err := json.Marshal(thing)
		if err != nil {
			b.t.Fatal(err)
		}
		for _, word := range regexp.MustCompile(`[\w+/=]{100,}`).FindAllString(string(text), -1) {
			decoded, _ := base64.StdEncoding.DecodeString(word) // Other words add nothing.
			text = append(text, decoded...)
		}
		if strings.Contains(string(text), key) {
			names = append(names, thing.Name)
		}
	}
	return slices.Sorted(slices.Values(names))
}

func revokedLoginKey(t *testing.T, b *bench) {
	path := provision.LoginKeyPath(b.opts.StateDir)
	public := func() string {
		key, err := sshkey.Public(path)
		if err != nil {
			t.Fatal(err)
		}
		return key
	}
	s := b.cluster(1, 1, "")
	b.ensure(s)
	old, ids := public(), b.ids()
	holders := b.holdersOf(old)
	if _, err := sshkey.Replace(path, "clusterctl"); err != nil || len(holders) == 0 {
		t.Fatalf("holders of the key %v, error %v", holders, err)
	}
	b.opts.RevokesLoginKey = func() bool { return true }
	b.ensure(s)
	for _, name := range b.machines() {
		if b.ids()[name] != ids[name] {
			t.Errorf("%s was replaced", name)
		}
	}
	onlyAtFirstBoot := b.of.pkg == "vsphere"
	if got := b.holdersOf(public()); !onlyAtFirstBoot && (!slices.Equal(got, holders) || len(b.holdersOf(old)) > 0) {
		t.Errorf("%v have the new key and %v the old one, want %v and none", got, b.holdersOf(old), holders)
	}
	b.opts.RevokesLoginKey = nil
	if plan := b.changes(s); len(plan) > 0 {
		t.Errorf("the plan after the revocation: %q", plan)
	}
	b.ensure(b.cluster(1, 2, ""))
	if slices.Contains(b.holdersOf(old), "dev-web-2") || len(b.holdersOf(public())) == 0 {
		t.Errorf("%v have the old key, and %v the new one", b.holdersOf(old), b.holdersOf(public()))
	}
}
