package run

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"clusterctl/phases/engine/rekey"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/storage/state"
	"clusterctl/provision"
	"clusterctl/provision/event"
	"clusterctl/provision/host"
	"clusterctl/provision/host/sshkey"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// refusingHost has neither of the keys.
type refusingHost struct{ host.Host }

func (refusingHost) Close() error { return nil }

func (refusingHost) Run(context.Context, host.Cmd) (host.Result, error) {
	return host.Result{}, host.ErrKeysRefused
}

func TestLoginKeyIsRevokedOnBastionsAndOnStandbyHostsInALaterPass(t *testing.T) {
	path := filepath.Join(t.TempDir(), "id_ed25519")
	if _, err := sshkey.Make(path, ""); err != nil {
		t.Fatal(err)
	}
	var mu sync.Mutex
	var tried []string
	keys := rekey.LoginKeys{Current: path, Revoked: []string{path}, Login: func(h inventory.Host) host.Host {
		mu.Lock()
		defer mu.Unlock()
		tried = append(tried, h.SSH.Address)
		return refusingHost{}
	}}
	c := &cluster.Model{}
	for _, name := range []string{"cp-1", "w-1", "w-2"} {
		c.Inventory.Hosts = append(c.Inventory.Hosts, inventory.Host{Name: name, SSH: inventory.SSH{Address: name, Bastion: &inventory.SSH{Address: "jump"}}})
	}
	r := new(LoginKey)
	for pass, awake := range []string{"w-1", "w-2"} {
		tried, c.Hosts = nil, map[string]cluster.HostStatus{"cp-1": {Condition: cluster.Healthy}, awake: {Condition: cluster.Healthy}}
		done := r.replaceOnHosts(t.Context(), c, keys, 2, event.Discard)
		if slices.Sort(tried); done != (pass == 1) || !slices.Equal(tried, []string{"cp-1", "jump", awake}) {
			t.Errorf("pass %d: done %t after logins to %v", pass, done, tried)
		}
	}
}

func TestProviderGetsOnlyTheRecordedLoginKey(t *testing.T) {
	r := &Run{}
	r.Spec, r.State = &spec.Cluster{Path: "dev.yaml"}, state.Open(filepath.Join(t.TempDir(), "dev.yaml"), "dev")
	r.Spec.Spec.Provider.AWS, r.Spec.Spec.State.AgeRecipients = &spec.AWS{}, []string{"age1"}
	generate := func() error {
		_, err := sshkey.Make(provision.LoginKeyPath(r.State.Path()), "")
		return err
	}
	if err := errors.Join(r.State.SaveIdentity(state.Identity{}), generate(), r.planLoginKey(), r.recordLoginKey(), r.planLoginKey(), generate()); err != nil {
		t.Fatal(err)
	}
	const advice = "copy the current key from the operator who last replaced it, or finish an interrupted revocation: clusterctl certs revoke dev.yaml --leaked state"
	if err := errors.Join(r.recordLoginKey(), r.planLoginKey()); err == nil || !strings.Contains(err.Error(), advice) {
		t.Errorf("with another key: %v", err)
	}
	r.State.AllowUnverified = true
	if err := r.planLoginKey(); err != nil {
		t.Errorf("a revocation is refused: %v", err)
	}
}
