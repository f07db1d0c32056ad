package state

import (
	"crypto"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/rsa"
	"encoding/pem"
	"errors"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"filippo.io/age"
	"golang.org/x/crypto/ssh"

	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

const notAuthentic = "cannot authenticate the cluster state"

// trust signs a state as "state trust" does.
func trust(t *testing.T, d *Dir) {
	t.Helper()
	d = d.reopened()
	d.AllowUnverified = true
	check(t, d.Sign())
}

// as returns the settings of an operator who has the given private keys.
func as(t *testing.T, recipients []string, own ...age.Identity) Sealed {
	t.Helper()
	s := Sealed{Names: recipients}
	for _, name := range recipients {
		r, err := spec.ParseAgeRecipient(name)
		check(t, err)
		s.Recipients = append(s.Recipients, r)
	}
	if len(own) > 0 {
		s.Identities = func() ([]age.Identity, error) { return own, nil }
	}
	return s
}

// runAs returns a new run on the location of d.
func runAs(d *Dir, s Sealed) *Dir {
	d = d.reopened()
	d.Sealed = s
	return d
}

func readError(d *Dir) error {
	_, _, err := d.reopened().Inventory()
	return err
}

func hostsNamed(name string) inventory.Inventory {
	return inventory.Inventory{Hosts: []inventory.Host{{Name: name}}}
}

func TestEveryKindOfRecipientSigns(t *testing.T) {
	fromSSH := func(key crypto.PrivateKey) (age.Identity, error) {
		block, err := ssh.MarshalPrivateKey(key, "")
		check(t, err)
		return ParseSSHIdentity(pem.EncodeToMemory(block))
	}
	for kind, generate := range map[string]func() (age.Identity, error){
		"X25519":       func() (age.Identity, error) { return age.GenerateX25519Identity() },
		"post-quantum": func() (age.Identity, error) { return age.GenerateHybridIdentity() },
		"ssh-ed25519": func() (age.Identity, error) {
			_, key, err := ed25519.GenerateKey(rand.Reader)
			check(t, err)
			return fromSSH(key)
		},
		"ssh-rsa": func() (age.Identity, error) {
			key, err := rsa.GenerateKey(rand.Reader, 2048)
			check(t, err)
			return fromSSH(key)
		},
	} {
		t.Run(kind, func(t *testing.T) {
			own, errOwn := generate()
			stranger, errStranger := generate()
			check(t, errOwn, errStranger)
			recipients := []string{newAgeKey(t).Recipient().String(), recipientOf(own)}
			genuine, forged := runAs(openTemp(t), as(t, recipients, own)), runAs(openTemp(t), as(t, recipients, stranger))
			check(t, genuine.SaveInventory(hostsNamed("cp-1")), forged.SaveInventory(hostsNamed("cp-1")))
			check(t, readError(runAs(genuine, as(t, recipients))))
			wantError(t, readError(runAs(forged, as(t, recipients, own))), "signature.json is not signed by a key in spec.state.ageRecipients")
		})
	}
}

func TestFilesOfAnotherTimeOrClusterAreRefused(t *testing.T) {
	sealed := sealedFor(newAgeKey(t))
	objects := func(s *memoryStore, cluster, host string) map[string][]byte {
		d, keys := in(runAs(Open(filepath.Join(t.TempDir(), "c.yaml"), cluster), sealed), s), newSecrets(t)
		check(t, d.SaveSecrets(keys), d.SaveIdentity(Identity{ClusterUID: keys.ClusterUID()}), d.SaveInventory(hostsNamed(host)),
			d.SaveMade([]string{host}), d.SaveReboot(Reboot{Request: host}), d.SaveReplacement(Replacement{Host: host}))
		return maps.Clone(s.objects)
	}
	s := newStore("states")
	earlier, current, other := objects(s, "dev", "a"), objects(s, "dev", "b"), objects(newStore("other"), "prod", "c")
	d := in(runAs(openTemp(t), sealed), s)
	check(t, readError(d))
	for _, name := range slices.Concat(signedNames, []string{signatureName}) {
		for _, replacement := range [][]byte{earlier[name], other[name], []byte("{}"), nil} {
			if s.objects = maps.Clone(current); slices.Equal(replacement, current[name]) {
				continue
			}
			if s.objects[name] = replacement; replacement == nil {
				delete(s.objects, name)
			}
			wantError(t, readError(d), notAuthentic)
			wantError(t, d.reopened().SaveMade([]string{"more"}), notAuthentic)
		}
	}
	s.objects = other
	wantError(t, readError(d), "it belongs to cluster prod")
}

func TestStateStaysAuthenticWhereverARunEnds(t *testing.T) {
	first, second := newAgeKey(t), newAgeKey(t)
	keys, rotated := newSecrets(t), newSecrets(t)
	for failAt, interrupted := 1, true; interrupted; failAt++ {
		s, requests := newStore("states"), 0
		d := in(openTemp(t), s)
		storeCluster(t, d, keys)
		d.Sealed = sealedFor(first, second)
		trust(t, d)
		s.fault = func() error {
			if requests++; requests >= failAt {
				return errors.New("connection lost")
			}
			return nil
		}
		d = d.reopened()
		interrupted = errors.Join(d.SaveSecrets(rotated), d.SaveInventory(hostsNamed("cp-2")), d.FinishReboot(), d.Remove()) != nil
		requests = -1 << 30
		if err := runAs(d, sealedFor(second, first)).SaveMade([]string{"next run"}); err != nil {
			t.Fatalf("after request %d failed: %v", failAt, err)
		}
	}
}

func TestRemovedRecipientNoLongerVouches(t *testing.T) {
	leaves, stays, keys := newAgeKey(t), newAgeKey(t), newSecrets(t)
	both := sealedFor(leaves, stays).Names
	d := runAs(openTemp(t), as(t, both, leaves))
	check(t, d.SaveSecrets(keys), d.SaveKnownHosts([]byte("a key\n")))
	wantError(t, readError(runAs(d, sealedFor(stays))), notAuthentic)

	check(t, runAs(d, as(t, both, stays)).SaveSecrets(keys)) // A run without changes adds its signature.
	signed := read(t, d.file(signatureName))
	check(t, readError(runAs(d, sealedFor(stays))), runAs(d, as(t, both, leaves)).SaveSecrets(keys))
	if !slices.Equal(signed, read(t, d.file(signatureName))) {
		t.Error("a run of a signer has changed the manifest, although no file changed")
	}
}

func TestRunWithoutAPrivateKeyKeepsTheSignature(t *testing.T) {
	own := newAgeKey(t)
	keyless := as(t, []string{own.Recipient().String()})
	d := runAs(openTemp(t), keyless)
	check(t, d.SaveSecrets(newSecrets(t)), d.SaveInventory(hostsNamed("cp-1")))
	wantError(t, readError(runAs(d, sealedFor(own))), "signature.json is missing or has no signature")
	trust(t, runAs(d, sealedFor(own)))
	wantError(t, d.reopened().SaveInventory(hostsNamed("cp-2")),
		"; set CLUSTERCTL_AGE_IDENTITY to the private key of a recipient in spec.state.ageRecipients")
	check(t, readError(d), d.reopened().Remove())
}

func TestKnownHostsAreSignedInEveryLocation(t *testing.T) {
	for _, s := range []*memoryStore{nil, newStore("states")} {
		d := in(runAs(openTemp(t), sealedFor(newAgeKey(t))), s)
		check(t, d.SaveSecrets(newSecrets(t)), d.SaveKnownHosts([]byte("first\n")), d.SaveKnownHosts([]byte("second\n")), readError(d))
		sealed, err := d.Pack()
		check(t, err, os.WriteFile(d.file(knownHostsName), []byte("first\n"), 0o600))
		wantError(t, readError(d), "ssh/known_hosts was changed after the state was signed")
		check(t, os.Remove(d.file(sshSignatureName)))
		wantError(t, readError(d), notAuthentic)

		renamed := runAs(Open(filepath.Join(t.TempDir(), "c.yaml"), "renamed"), d.Sealed)
		release, err := renamed.Borrow(sealed)
		if check(t, err); !renamed.BorrowedIsSigned() {
			t.Error("the packed state is not signed")
		}
		check(t, renamed.Accept(), readError(renamed))
		if release(); string(read(t, renamed.file(knownHostsName))) != "second\n" {
			t.Error("the restored state has other host keys")
		}
	}
}

func TestGitCarriesTheHostKeysOfAStateInAStore(t *testing.T) {
	repo, clone, s, sealed := t.TempDir(), t.TempDir(), newStore("states"), sealedFor(newAgeKey(t))
	d := in(runAs(Open(filepath.Join(repo, "dev.yaml"), "dev"), sealed), s)
	check(t, d.SaveSecrets(newSecrets(t)), d.SaveKnownHosts([]byte("key\n")), os.WriteFile(d.file("ssh/id_ed25519"), nil, 0o600))
	cmd := exec.Command("sh", "-ec", `git init --quiet; git add --all; git checkout-index --all --prefix="$0/"; git ls-files`, clone)
	cmd.Dir = repo
	if out, err := cmd.CombinedOutput(); err != nil || string(out) != ".clusterctl/dev/ssh/known_hosts\n.clusterctl/dev/ssh/signature.json\n" {
		t.Fatalf("Git has\n%s\nerror %v", out, err)
	}
	next := in(runAs(Open(filepath.Join(clone, "dev.yaml"), "dev"), sealed), s)
	check(t, readError(next), next.SaveKnownHosts([]byte("key\nanother key\n")))
}

func TestGitTakesThePluginDigestsOfAnyState(t *testing.T) {
	for _, s := range []*memoryStore{nil, newStore("states")} {
		repo := t.TempDir()
		d := in(Open(filepath.Join(repo, "dev.yaml"), "dev"), s)
		check(t, os.MkdirAll(d.file("pulumi/digests"), 0o700))
		for _, name := range []string{"pulumi/digests/aws-v1-linux-amd64", "pulumi/passphrase"} {
			check(t, os.WriteFile(d.file(name), []byte(name), 0o600))
		}
		fillDir(t, d)
		cmd := exec.Command("sh", "-ec", "git init --quiet; git ls-files --others --exclude-standard")
		cmd.Dir = repo
		if out, err := cmd.CombinedOutput(); err != nil || string(out) != ".clusterctl/dev/pulumi/digests/aws-v1-linux-amd64\n" {
			t.Errorf("Git sees\n%s\nerror %v", out, err)
		}
	}
}

func TestGitTakesTheFirstRunMarkerOnlyWithAnEncryptedState(t *testing.T) {
	for name, c := range map[string]struct {
		store     *memoryStore
		encrypted bool
	}{"in Git": {nil, true}, "in a store": {newStore("states"), true}, "unencrypted": {}} {
		repo := t.TempDir()
		d := Open(filepath.Join(repo, "dev.yaml"), "dev")
		if c.encrypted {
			d = runAs(d, sealedFor(newAgeKey(t)))
		}
		d = in(d, c.store)
		// A run that fails in the provider writes nothing after the marker.
		check(t, d.make(), os.Mkdir(d.file("pulumi"), 0o700), os.WriteFile(d.file("pulumi/first-run"), nil, 0o600), os.WriteFile(d.file("pulumi/passphrase"), nil, 0o600))
		cmd := exec.Command("sh", "-ec", "git init --quiet; git ls-files --others --exclude-standard .clusterctl/dev/pulumi")
		cmd.Dir = repo
		if out, err := cmd.CombinedOutput(); err != nil || string(out) != map[bool]string{true: ".clusterctl/dev/pulumi/first-run\n"}[c.encrypted] {
			t.Errorf("%s: Git sees\n%s\nerror %v", name, out, err)
		}
	}
}
