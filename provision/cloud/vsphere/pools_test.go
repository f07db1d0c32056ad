package vsphere

import (
	"fmt"
	"strings"
	"testing"

	"clusterctl/e2e/cloudtest"
	"clusterctl/provision/spec"
)

func TestPoolsHaveTheirOwnPlacement(t *testing.T) {
	r := cloudtest.Run(t, Program(cloudtest.Example(t, "vsphere-production", "", "")), func(token string, args map[string]any) map[string]any {
		if args["name"] == "debian-12-hardened" {
			return map[string]any{"id": "uuid of hardened"}
		}
		return vcenter(token, args)
	})
	for host, parts := range map[string][]string{
		"default-1": {"uuid of debian-12", "id of VM Network", "id of datastore-1", "pool of cluster-1", "at 192.0.2."},
		"db-1":      {"uuid of debian-12", "id of nvme-1", "id of databases", "label:data-db size:500"},
		"edge-2":    {"uuid of hardened", "id of DMZ", "id of datastore-1", "at 203.0.113.66"},
	} {
		for _, part := range parts {
			if inputs := fmt.Sprint(r.Find(t, MachineType, "prod-vsphere-"+host).Inputs); !strings.Contains(inputs, part) {
				t.Errorf("%s lacks %q: %s", host, part, inputs)
			}
		}
	}
	vm := r.Find(t, MachineType, "prod-vsphere-db-1").Inputs
	vm["disks"] = append(vm["disks"].([]any), map[string]any{"unitNumber": 2.0})
	if disks := disksOf(vm); !KeepVolumes(vm) || disks[1]["keepOnRemove"] != nil || disks[2]["keepOnRemove"] != true {
		t.Errorf("only the volume must outlive the VM: %v", disks)
	}
}

func TestPreflightNamesThePoolsField(t *testing.T) {
	_, _, c := simulated(t)
	v := c.Spec.Spec.Provider.VSphere
	v.Pools = []spec.VSpherePool{{Name: "default", Template: "missing", Network: "missing", Datastore: "missing", ResourcePool: "missing", VSphereMachine: v.Workers}}
	problems, err := Preflight(t.Context(), c, credentials)
	for _, field := range []string{"template", "network", "datastore", "resourcePool"} {
		if err != nil || !strings.Contains(fmt.Sprint(problems), "spec.provider.vsphere.pools[0]."+field+": ") {
			t.Errorf("%s: %q, %v", field, problems, err)
		}
	}
}
