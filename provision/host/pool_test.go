package host_test

import (
	"testing"

	"clusterctl/e2e/hosttest"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

func TestPoolOpensOnceAndClosesAll(t *testing.T) {
	inv := inventory.Inventory{Hosts: []inventory.Host{{Name: "a"}, {Name: "b"}}}
	opened := 0
	p := host.NewPool(inv, func(h inventory.Host) host.Host {
		opened++
		return hosttest.NewFake(h.Name)
	})
	for _, name := range []string{"a", "b", "a"} {
		h, err := p.Get(name)
		if err != nil || h.Name() != name {
			t.Errorf("Get(%s): %v, %v", name, h, err)
		}
	}
	if _, err := p.Get("c"); err == nil {
		t.Error("Get of an unknown host succeeded")
	}
	if err := p.Close(); err != nil || opened != 2 {
		t.Errorf("%d hosts opened, error %v", opened, err)
	}
}
