package rekey

import (
	"context"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"clusterctl/phases/model/cluster"
	"clusterctl/provision/event"
	"clusterctl/provision/host"
	"clusterctl/provision/host/sshkey"
	"clusterctl/provision/inventory"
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
	keys := LoginKeys{Current: path, Revoked: []string{path}, Login: func(h inventory.Host) host.Host {
		mu.Lock()
		defer mu.Unlock()
		tried = append(tried, h.SSH.Address)
		return refusingHost{}
	}}
	c := &cluster.Model{}
	for _, name := range []string{"cp-1", "w-1", "w-2"} {
		c.Inventory.Hosts = append(c.Inventory.Hosts, inventory.Host{Name: name, SSH: inventory.SSH{Address: name, Bastion: &inventory.SSH{Address: "jump"}}})
	}
	r := new(LoginKeyChange)
	for pass, awake := range []string{"w-1", "w-2"} {
		tried, c.Hosts = nil, map[string]cluster.HostStatus{"cp-1": {Condition: cluster.Healthy}, awake: {Condition: cluster.Healthy}}
		done := r.ReplaceOnHosts(t.Context(), c, keys, 2, event.Discard)
		if slices.Sort(tried); done != (pass == 1) || !slices.Equal(tried, []string{"cp-1", "jump", awake}) {
			t.Errorf("pass %d: done %t after logins to %v", pass, done, tried)
		}
	}
}
