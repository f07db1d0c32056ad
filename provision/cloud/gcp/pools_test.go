package gcp

import (
	"fmt"
	"testing"

	"clusterctl/e2e/cloudtest"
)

func TestOnlyNewGPUMachinesStopForMaintenance(t *testing.T) {
	c := cloudtest.Example(t, "gcp-production", "n2-standard-8", "g2-standard-4")
	c.Seen.Machines = map[string]string{"prod-gcp-default-1": "exists"}
	r := run(t, c)
	const terminate = "map[onHostMaintenance:TERMINATE]"
	for host, want := range map[string]string{"default-1": "<nil> true", "default-2": terminate + " true", "db-1": "<nil> true", "gpu-1": terminate + " false"} {
		in := r.Find(t, MachineType, "prod-gcp-"+host).Inputs
		if got := fmt.Sprint(in["scheduling"], in["shieldedInstanceConfig"].(map[string]any)["enableSecureBoot"]); got != want {
			t.Errorf("%s: scheduling and Secure Boot are %s, want %s", host, got, want)
		}
	}
}

func TestAnInterruptedOIDCProviderIsAdopted(t *testing.T) {
	c := cloudtest.Example(t, "gcp-production", "", "")
	c.Seen.Pending = map[string][]string{OIDCProviderType: {"prod-gcp-issuer"}}
	r := cloudtest.Run(t, Program(c), func(token string, args map[string]any) map[string]any {
		if token == oidcProviderFunction {
			return map[string]any{"id": "found"}
		}
		return empty(token, args)
	})
	if id := r.Find(t, OIDCProviderType, "prod-gcp-issuer").Import; id != "found" {
		t.Errorf("imported %q", id)
	}
}
