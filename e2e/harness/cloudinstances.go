package harness

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/e2e/standin"
)

// Instance finds an instance in the world by its name.
func (d *Datacenter) Instance(t *testing.T, name string) standin.Thing {
	t.Helper()
	things, err := d.World.Things()
	if err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(things, func(th standin.Thing) bool { return th.Type == d.Cloud.MachineType && th.Name == name })
	if i < 0 {
		t.Fatalf("no instance %s", name)
	}
	return things[i]
}

// Instances are the cluster's hosts in the world, without its name before each, sorted.
func (d *Datacenter) Instances(t *testing.T) []string {
	t.Helper()
	things, err := d.World.Things()
	if err != nil {
		t.Fatal(err)
	}
	var out []string
	for _, th := range things {
		if name := strings.TrimPrefix(th.Name, d.cluster+"-"); th.Type == d.Cloud.MachineType && name != "bastion" {
			out = append(out, name)
		}
	}
	slices.Sort(out)
	return out
}

// InstanceIDs are the cluster's instances, by name.
func (d *Datacenter) InstanceIDs(t *testing.T) map[string]string {
	t.Helper()
	things, err := d.World.Things()
	if err != nil {
		t.Fatal(err)
	}
	out := map[string]string{}
	for _, th := range things {
		if th.Type == d.Cloud.MachineType {
			out[th.Name] = th.ID
		}
	}
	return out
}

func (d *Datacenter) RequireInstances(t *testing.T, want ...string) {
	t.Helper()
	if got := d.Instances(t); !slices.Equal(got, want) {
		t.Fatalf("the cloud has the instances %v, want %v", got, want)
	}
}

// DeleteInstance has an instance terminated behind the program's back, and waits until its machine is gone.
func (d *Datacenter) DeleteInstance(t *testing.T, name string) {
	t.Helper()
	if err := d.World.Delete(d.Instance(t, name).ID); err != nil {
		t.Fatal(err)
	}
}
