//go:build soak

package e2e

import (
	"testing"

	"clusterctl/e2e/harness"
)

// cloudSpec returns a cluster of two machines in the datacenter's network.
func cloudSpec(name, provider string) string {
	return `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: ` + name + `}
spec:
  kubernetes: {version: ` + harness.KubernetesVersion + `}
  provider:
    ` + provider + `
  controlPlane: {replicas: 1}
  workers: [{name: default, replicas: 1}]
`
}

// awsWithoutController needs no instance metadata.
const awsWithoutController = `aws:
      region: eu-central-1
      zones: [eu-central-1a]
      network: {cidr: ` + harness.VPCRange + `}
      access: {sshFrom: [10.9.0.0/16]}
      cloudController: {enabled: false}`

//suite:make pulumi with-storage former-with-storage
func TestAcceptanceOnSimulatedAWS(t *testing.T) {
	const name = "e2e-accept-aws"
	d := harness.NewDatacenter(t, harness.AWS(), name)
	d.ServeLoadBalancer(t)
	d.RestartMachines()
	accept(t, name, cloudSpec(name, awsWithoutController)+"  addons: {metrics: none, storage: local-path}\n", "AWS", "no load balancer", d.Env(t)...)
	d.RequireInstances(t)
}

//suite:make pulumi with-storage,loadbalancer former-with-storage,loadbalancer
func TestAcceptanceOnSimulatedVSphere(t *testing.T) {
	const name = "e2e-accept-vsphere"
	d := harness.NewDatacenter(t, harness.VSphere(), name)
	d.RestartMachines()
	accept(t, name, cloudSpec(name, `vsphere:
      server: 127.0.0.1:1
      datacenter: dc-1
      cluster: cluster-1
      datastore: datastore-1
      network: VM Network
      template: debian-12
      user: debian
      addresses: {hostCIDR: 10.91.4.64/26, subnet: `+harness.VPCRange+`, gateway: 10.91.0.1}`)+acceptanceAddons("10.91.4.200"), "vSphere", "load balancer", d.Env(t)...)
	d.RequireInstances(t)
}
