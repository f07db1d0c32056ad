//go:build soak

package e2e

import (
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"clusterctl/e2e/harness"
)

// acceptanceAddons returns a spec's add-ons for a volume and a load balancer.
func acceptanceAddons(address string) string {
	return "  addons: {metrics: none, storage: local-path, loadBalancer: {addresses: [" + address + "/32]}}\n"
}

// accept runs "make acceptance" for a spec, and requires the steps of its row for the support matrix.
func accept(t *testing.T, name, spec, provider, loadBalancer string, env ...string) {
	t.Helper()
	dir := t.TempDir()
	path := filepath.Join(dir, "spec.yaml")
	if err := os.WriteFile(path, []byte(spec), 0o600); err != nil {
		t.Fatal(err)
	}
	root, err := filepath.Abs("..")
	if err != nil {
		t.Fatal(err)
	}
	args := []string{"--directory", root, "--assume-old=build", "acceptance", "SPEC=" + path, "CLI=" + harness.Paths.Program, "FORMER=" + harness.FormerVersion}
	row := "| " + provider + " | " + harness.FormerVersion + " to " + harness.KubernetesVersion + " | creation, volume, " + loadBalancer + ", reboot, upgrade, rotation, restore, down |"
	harness.Command{Program: "make", Args: args, Env: env, Stdin: name + "\n", Timeout: time.Hour}.Run(t).Exits(t, 0).Says(t, row)
	if left := harness.Glob(t, filepath.Join(dir, ".clusterctl", name)); len(left) > 0 {
		t.Errorf("the run left the state %s", left)
	}
}

//suite:make with-storage,loadbalancer former-with-storage,loadbalancer
func TestAcceptanceOnLocalHosts(t *testing.T) {
	accept(t, "e2e-accept", `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: e2e-accept}
spec:
  kubernetes: {version: `+harness.KubernetesVersion+`}
  provider: {local: {subnet: 10.89.227.0/24}}
  controlPlane: {replicas: 1}
  workers: [{name: default, replicas: 1}]
`+acceptanceAddons("10.89.227.200"), "Local", "load balancer")
}

//suite:make with-storage,loadbalancer former-with-storage,loadbalancer
func TestAcceptanceOnSSHHosts(t *testing.T) {
	rack := harness.NewRack(t, "e2e-accept-hosts")
	hosts := rack.Machines(t, "cp-1")
	rack.RestartMachines(t, hosts.Names()...)
	address := hosts.Hosts[0].Address.As4()
	address[3] = 200
	accept(t, "e2e-accept-ssh", rack.Spec("e2e-accept-ssh", hosts)+acceptanceAddons(netip.AddrFrom4(address).String()), "SSH", "load balancer")
}
