package harness

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"clusterctl/e2e/standin"
)

// Run runs the scenarios on a cluster in this cloud. The first scenario creates it.
func (d *Datacenter) Run(t *testing.T, spec string, scenarios []Scenario) {
	t.Helper()
	NewCluster(t, d.cluster, spec, d.Env(t)...).Run(t, scenarios)
}

// Env installs the mock plugin, and returns the environment in which clusterctl uses this cloud.
func (d *Datacenter) Env(t *testing.T) []string {
	t.Helper()
	return d.plugin(t, filepath.Join(d.World.Dir, "..", "pulumi"))
}

// plugin installs the stand-in in a home of its own for Pulumi, and gives the environment for it.
func (d *Datacenter) plugin(t *testing.T, home string) []string {
	t.Helper()
	if _, err := os.Stat(filepath.Join(Paths.Cache, "pulumi", "bin", "pulumi")); err != nil {
		t.Fatalf("%v; run: make pulumi", err)
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	if err := standin.Install(self, home, d.Cloud.pkg, d.Cloud.version); err != nil {
		t.Fatal(err)
	}
	fields, err := standin.RealFields(t.Context(), "standin/sdk", d.Cloud.pkg, d.Cloud.tokens)
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(d.World.Dir, "..", "fields.json")
	if err := fields.Write(path); err != nil {
		t.Fatal(err)
	}
	return append(slices.Concat(standin.Offline(), credentials()), "PULUMI_HOME="+home, standin.DirVariable+"="+d.World.Dir, standin.FieldsVariable+"="+path, "PULUMI_DISABLE_AUTOMATIC_PLUGIN_ACQUISITION=true")
}

// credentials are what somebody has in the environment for the three clouds, each with cloudCanary in
// it. The stand-in asks for none.
func credentials() []string {
	return []string{
		"AWS_ACCESS_KEY_ID=AKIASTANDIN", "AWS_SECRET_ACCESS_KEY=" + CloudCanary, "GOOGLE_OAUTH_ACCESS_TOKEN=" + CloudCanary,
		"VSPHERE_USER=clusterctl", "VSPHERE_PASSWORD=" + CloudCanary,
	}
}

const CloudCanary = "opens-no-cloud-4f1d9c"

// SetFaults injects faults until the scenario ends, so that they cannot block the repair after a failure.
func (d *Datacenter) SetFaults(t *testing.T, f map[string]standin.Fault) {
	t.Helper()
	if err := d.World.SetFaults(f); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := d.World.SetFaults(nil); err != nil {
			t.Error(err)
		}
	})
}

// Calls counts how often the cloud was asked for something.
func (d *Datacenter) Calls(t *testing.T, call string) int {
	t.Helper()
	all, err := d.World.Calls()
	if err != nil {
		t.Fatal(err)
	}
	return len(slices.DeleteFunc(all, func(c string) bool { return c != call }))
}
