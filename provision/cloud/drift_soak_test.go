//go:build soak

package cloud

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"clusterctl/provision/event"
)

func drift(t *testing.T, b *bench) {
	b.of.settings = strings.Replace(b.of.settings, "ssh: private", "ssh: bastion", 1)
	s, did := b.cluster(3, 1, ""), b.of.meddling
	b.ensure(s)
	before := b.ids()
	was := b.thing(did.changed).Inputs[did.field]

	b.change("::dev-cp-1", did.volumes, func(disks any) any {
		list, _ := disks.([]any)
		return append(list, map[string]any{"deviceName": "pvc-1"})
	})
	b.change(did.changed, did.field, func(any) any { return did.value })
	if did.tagged != "" {
		b.change(did.tagged, "tags", func(tags any) any { tags.(map[string]any)["CreatedBy"] = "somebody"; return tags })
	}
	for _, key := range did.deleted {
		if err := b.world.Delete(b.thing(key).ID); err != nil {
			t.Fatal(err)
		}
	}
	if plan := b.changes(s); !slices.Equal(slices.Sorted(slices.Values(plan)), did.plan) {
		t.Errorf("plan: %q, want %q", plan, did.plan)
	}
	inv, err := b.Ensure(t.Context(), s, event.Discard)
	if err != nil {
		t.Fatal(err)
	}
	if len(did.deleted) > 0 {
		address, through := b.thing(did.deleted[len(did.deleted)-1]).Outputs, inv.Hosts[0].SSH.Bastion.Address
		if through != address["publicIp"] && through != address["address"] {
			t.Errorf("hosts are reached through %s, and the new address is %v", through, address)
		}
	}
	if got := b.thing(did.changed).Inputs[did.field]; !reflect.DeepEqual(got, was) {
		t.Errorf("%s of %s is %v, want %v", did.field, did.changed, got, was)
	}
	if did.tagged != "" && b.thing(did.tagged).Inputs["tags"].(map[string]any)["CreatedBy"] == nil {
		t.Errorf("the account's tag of %s is gone", did.tagged)
	}
	if plan := b.changes(s); len(plan) > 0 {
		t.Errorf("plan after that: %q", plan)
	}
	after := b.ids()
	for _, ids := range []map[string]string{before, after} {
		delete(ids, "dev-bastion")
	}
	if !maps.Equal(before, after) {
		t.Errorf("the hosts were %v and are %v", before, after)
	}
}

// deletedHost: an etcd member would begin with an empty disk. It is
// a dead host, for replace; and that it is gone keeps neither replace nor down from their work.
func deletedHost(t *testing.T, b *bench) {
	s := b.cluster(3, 1, "")
	b.ensure(s)
	before := b.ids()
	if err := b.world.Delete(before["dev-cp-2"]); err != nil {
		t.Fatal(err)
	}
	if plan := b.changes(s); len(plan) > 0 {
		t.Errorf("plan: %q", plan)
	}
	b.ensure(s)
	b.wantMachines("dev-cp-1", "dev-cp-3", "dev-web-1")

	if err := b.Discard(t.Context(), s, "dev-cp-2", event.Discard); err != nil {
		t.Fatal(err)
	}
	b.ensure(s)
	b.wantMachines("dev-cp-1", "dev-cp-2", "dev-cp-3", "dev-web-1")
	after := b.ids()
	for _, name := range []string{"dev-cp-1", "dev-cp-3", "dev-web-1"} {
		if after[name] != before[name] {
			t.Errorf("%s was replaced too", name)
		}
	}

	if err := b.world.Delete(after["dev-web-1"]); err != nil {
		t.Fatal(err)
	}
	if err := b.Destroy(t.Context(), s, event.Discard); err != nil {
		t.Fatal(err)
	}
	b.wantNothing()
}

// change changes a field of a thing behind the engine's back.
func (b *bench) change(key, field string, to func(any) any) {
	b.t.Helper()
	th := b.thing(key)
	th.Inputs[field] = to(th.Inputs[field])
	if err := b.world.Put(th); err != nil {
		b.t.Fatal(err)
	}
}

func (b *bench) wantNothing() {
	b.t.Helper()
	if things, err := b.world.Things(); err != nil || len(things) > 0 {
		b.t.Errorf("left in the cloud: %v %v", things, err)
	}
}
