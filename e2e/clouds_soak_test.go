//go:build soak

package e2e

import (
	"os"
	"strings"
	"testing"

	"clusterctl/e2e/harness"
)

// TestCloud takes the example's cluster on AWS through its life: with the real engine, in a cloud
// whose instances are machines of this one.
//
//suite:make pulumi with-aws
func TestCloud(t *testing.T) {
	d := harness.NewDatacenter(t, harness.AWS(), "e2e-aws")
	d.ServeLoadBalancer(t)
	d.ServeAWS(t)
	d.Run(t, awsSpec(t), []harness.Scenario{
		{Name: "UpGoesOnAfterAFault", Run: harness.With(d, upAfterFault)},
		{Name: "PodsAnswerAndTheBalancerToo", Needs: "UpGoesOnAfterAFault", Run: harness.With(d, cloudWorks)},
		{Name: "NodesKnowTheirInstances", Needs: "UpGoesOnAfterAFault", Run: harness.With(d, nodesKnowTheirInstances)},
		{Name: "ServiceHasALoadBalancer", Needs: "UpGoesOnAfterAFault", Run: harness.With(d, serviceHasALoadBalancer)},
		{Name: "SecretsStayOutOfTheCloud", Needs: "UpGoesOnAfterAFault", Run: harness.With(d, secretsStayOut)},
		{Name: "UpAgainChangesNothing", Needs: "UpGoesOnAfterAFault", Run: harness.With(d, upAgainInTheCloud)},
		{Name: "WorkerWhoseAnswerWasLostIsAdopted", Needs: "UpGoesOnAfterAFault", Run: harness.With(d, scaleAfterOrphan)},
		{Name: "UpNamesADeadControlPlane", Needs: "UpGoesOnAfterAFault", Run: harness.With(d, upWithoutAControlPlane)},
		{Name: "DeadControlPlaneIsMadeAnew", Needs: "UpGoesOnAfterAFault", Run: harness.With(d, replaceControlPlane)},
		{Name: "DeletedBastionComesBack", Needs: "UpGoesOnAfterAFault", Run: harness.With(d, bastionComesBack)},
		{Name: "ChangedMachinesComeOneByOne", Needs: "UpGoesOnAfterAFault", Run: harness.With(d, otherMachines)},
		{Name: "ControlPlanesAndAWorkerLeave", Needs: "WorkerWhoseAnswerWasLostIsAdopted", Run: harness.With(d, leaveTheCloud)},
		{Name: "EtcdMovesToAHostOfItsOwn", Needs: "ControlPlanesAndAWorkerLeave", Run: harness.With(d, etcdMoves)},
		{Name: "DownStopsAtWhatIsLeft", Needs: "ServiceHasALoadBalancer", Run: harness.With(d, leftInTheCloud)},
		{Name: "DownLeavesNothing", Needs: "UpGoesOnAfterAFault", Run: harness.With(d, downInTheCloud)},
	})
}

// TestCloudOnVSphere runs a cluster in a vCenter: without a bastion, and without a load balancer.
//
//suite:make pulumi
func TestCloudOnVSphere(t *testing.T) {
	d := harness.NewDatacenter(t, harness.VSphere(), "e2e-vsphere")
	d.Run(t, vsphereSpec(t), withoutController(d, controllerInAManifest, map[string]string{
		"e2e-vsphere-cp-2":      "vsphere://ID cluster-1 dc-1",
		"e2e-vsphere-default-1": "vsphere://ID cluster-1 dc-1",
	}))
}

// withoutController are the parts of a cloud where nothing of ours asks the cloud at run time; bring has
// the spec name a cloud controller, and places has provider id, zone and region of nodes, with ID for that
// of the instance.
func withoutController(d *harness.Datacenter, bring func(*testing.T, *harness.Datacenter, *harness.Cluster), places map[string]string) []harness.Scenario {
	return []harness.Scenario{
		{Name: "UpGoesOnAfterAFault", Run: harness.With(d, upAfterFault)},
		{Name: "PodsAnswer", Needs: "UpGoesOnAfterAFault", Run: harness.With(d, cloudWorks)},
		{Name: "NodesKnowTheirPlace", Needs: "UpGoesOnAfterAFault", Run: func(t *testing.T, c *harness.Cluster) { nodesKnowTheirPlace(t, d, c, places) }},
		{Name: "SecretsStayOutOfTheCloud", Needs: "UpGoesOnAfterAFault", Run: harness.With(d, secretsStayOut)},
		{Name: "UpAgainChangesNothing", Needs: "UpGoesOnAfterAFault", Run: harness.With(d, upAgainInTheCloud)},
		{Name: "WorkerWhoseAnswerWasLostIsAdopted", Needs: "UpGoesOnAfterAFault", Run: harness.With(d, scaleAfterOrphan)},
		{Name: "DeadControlPlaneIsMadeAnew", Needs: "UpGoesOnAfterAFault", Run: harness.With(d, replaceControlPlane)},
		{Name: "ACloudControllerIsBrought", Needs: "UpGoesOnAfterAFault", Run: harness.With(d, bring)},
		{Name: "TheNewNodeKnowsItsPlace", Needs: "UpGoesOnAfterAFault", Run: func(t *testing.T, c *harness.Cluster) { nodesKnowTheirPlace(t, d, c, places) }},
		{Name: "DownLeavesNothing", Needs: "UpGoesOnAfterAFault", Run: harness.With(d, downInTheCloud)},
	}
}

// example is a cloud's example with another name and one worker fewer.
func example(t *testing.T, cloud string) string {
	t.Helper()
	text, err := os.ReadFile("../examples/" + cloud + ".yaml")
	if err != nil {
		t.Fatal(err)
	}
	base, _, _ := strings.Cut(string(text), "\n  addons:\n")          // the hosts cannot pull the CSI driver
	base = strings.ReplaceAll(base, "198.51.100.0/24", "10.9.0.0/16") // up refuses the example's range
	out := harness.Replace(t, base, "\n  name: "+cloud+"\n", "\n  name: e2e-"+cloud+"\n")
	return harness.Replace(t, out, "    - name: default\n      replicas: 2\n", "    - name: default\n      replicas: 1\n")
}

// awsSpec is the example with another name and range, fewer workers, and AWS' services at the stand-in.
func awsSpec(t *testing.T) string {
	t.Helper()
	out := harness.Replace(t, example(t, "aws"), "        cidr: 10.0.0.0/16\n", "        cidr: "+harness.VPCRange+"\n")
	endpoint := "http://" + harness.AWSEndpoint
	out = harness.Replace(t, out, "      cloudController:\n        enabled: true\n",
		"      cloudController:\n        endpoints: [{service: ec2, url: '"+endpoint+"'}, {service: elasticloadbalancing, url: '"+endpoint+"'}]\n")
	return harness.Replace(t, out, "    - name: memory\n      replicas: 1\n", "    - name: memory\n      replicas: 0\n")
}

func vsphereSpec(t *testing.T) string {
	t.Helper()
	out := harness.Replace(t, example(t, "vsphere"), "vcenter.example.com", "127.0.0.1:1") // no vCenter: its preflight checks are skipped
	return harness.Replace(t, out, "        hostCIDR: 192.0.2.64/26\n        subnet: 192.0.2.0/24\n        gateway: 192.0.2.1\n",
		"        hostCIDR: 10.91.4.64/26\n        subnet: "+harness.VPCRange+"\n        gateway: 10.91.0.1\n")
}
