//go:build soak

package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components/release"
)

// TestCloudChanges has the parts that make or remove many machines, beside those of TestCloud.
func TestCloudChanges(t *testing.T) {
	d := newDatacenter(t, onAWS(), "e2e-aws")
	d.balance(t)
	d.amazon(t)
	d.live(t, awsSpec(t),
		cloudPart{"UpGoesOnAfterAFault", upAfterFault},
		cloudPart{"ServiceHasALoadBalancer", serviceHasALoadBalancer},
		cloudPart{"DeletedBastionComesBack", bastionComesBack},
		cloudPart{"WorkerWhoseAnswerWasLostIsAdopted", scaleAfterOrphan},
		cloudPart{"ChangedMachinesComeOneByOne", otherMachines},
		cloudPart{"ControlPlanesAndAWorkerLeave", leaveTheCloud},
		cloudPart{"EtcdMovesToAHostOfItsOwn", etcdMoves},
		cloudPart{"DownLeavesNothing", downInTheCloud},
	)
}

// TestCloudOnGCP has the parts that differ from cloud to cloud, in Google's terms; nobody but the tool
// says there where a node is.
func TestCloudOnGCP(t *testing.T) {
	d := newDatacenter(t, onGCP(), "e2e-gcp")
	d.balance(t)
	d.live(t, gcpSpec(t), withoutController(controllerInAnImage, map[string]string{
		"e2e-gcp-cp-2":      "gce://my-project/europe-west3-b/e2e-gcp-cp-2 europe-west3-b europe-west3",
		"e2e-gcp-default-1": "gce://my-project/europe-west3-a/e2e-gcp-default-1 europe-west3-a europe-west3",
	})...)
}

// TestCloudOnVSphere is the same in a vCenter: without a bastion, and without a load balancer.
func TestCloudOnVSphere(t *testing.T) {
	d := newDatacenter(t, onVSphere(), "e2e-vsphere")
	d.live(t, vsphereSpec(t), withoutController(controllerInAManifest, map[string]string{
		"e2e-vsphere-cp-2":      "vsphere://ID cluster-1 dc-1",
		"e2e-vsphere-default-1": "vsphere://ID cluster-1 dc-1",
	})...)
}

// withoutController are the parts of a cloud where nothing of ours asks the cloud at run time; bring has
// the spec name a cloud controller, and places has provider id, zone and region of nodes, with ID for that
// of the instance.
func withoutController(bring func(*testing.T, *datacenter, *cluster), places map[string]string) []cloudPart {
	return []cloudPart{
		{"UpGoesOnAfterAFault", upAfterFault},
		{"PodsAnswer", cloudWorks},
		{"NodesKnowTheirPlace", func(t *testing.T, d *datacenter, c *cluster) { nodesKnowTheirPlace(t, d, c, places) }},
		{"SecretsStayOutOfTheCloud", secretsStayOut},
		{"UpAgainChangesNothing", upAgainInTheCloud},
		{"WorkerWhoseAnswerWasLostIsAdopted", scaleAfterOrphan},
		{"DeadControlPlaneIsMadeAnew", replaceControlPlane},
		{"ACloudControllerIsBrought", bring},
		{"TheNewNodeKnowsItsPlace", func(t *testing.T, d *datacenter, c *cluster) { nodesKnowTheirPlace(t, d, c, places) }},
		{"DownLeavesNothing", downInTheCloud},
	}
}

func gcpSpec(t *testing.T) string {
	t.Helper()
	out := replace(t, example(t, "gcp"), "        cidr: 10.0.0.0/20\n", "        cidr: 10.91.0.0/20\n")
	return replace(t, out, "    - name: memory\n      replicas: 1\n", "    - name: memory\n      replicas: 0\n")
}

func vsphereSpec(t *testing.T) string {
	t.Helper()
	out := replace(t, example(t, "vsphere"), "vcenter.example.com", "127.0.0.1:1") // no vCenter: its preflight checks are skipped
	return replace(t, out, "        hostCIDR: 192.0.2.64/26\n        subnet: 192.0.2.0/24\n        gateway: 192.0.2.1\n",
		"        hostCIDR: 10.91.4.64/26\n        subnet: "+vpc+"\n        gateway: 10.91.0.1\n")
}

// controllerInAnImage has the spec name an image, which then runs on all control planes. That it is the
// one that every host has, and not a controller, makes no difference to nodes that are there.
func controllerInAnImage(t *testing.T, _ *datacenter, c *cluster) {
	c.edit(t, "      # cloudController:\n      #   image: registry.example.com/cloud-controller-manager:v1.37.0\n      #   args: {v: 2}\n",
		"      cloudController: {image: '"+release.PauseImage+"'}\n")
	upAgainInTheCloud(t, nil, c)
	c.kubectl(t, "--namespace", "kube-system", "rollout", "status", "daemonset/cloud-controller-manager", "--timeout=60s")
	running := c.kubectl(t, "--namespace", "kube-system", "get", "pods", "--selector", "k8s-app=cloud-controller-manager",
		"--field-selector", "status.phase=Running", "--output", "jsonpath={.items[*].spec.nodeName}")
	got := strings.Fields(running)
	slices.Sort(got)
	if want := []string{c.name + "-cp-1", c.name + "-cp-2", c.name + "-cp-3"}; !slices.Equal(got, want) {
		t.Errorf("it runs on %v, want %v", got, want)
	}
}

// controllerInAManifest has the spec name a file, whose objects are applied as they are.
func controllerInAManifest(t *testing.T, _ *datacenter, c *cluster) {
	text, err := os.ReadFile(manifest(t, "controller.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(filepath.Dir(c.spec), "controller.yaml"), []byte(strings.ReplaceAll(string(text), "PAUSE", release.PauseImage)), 0o644); err != nil {
		t.Fatal(err)
	}
	c.edit(t, "      # cloudController:\n      #   manifest: cloud-controller.yaml\n", "      cloudController: {manifest: controller.yaml}\n")
	upAgainInTheCloud(t, nil, c)
	c.kubectl(t, "--namespace", "cloud", "rollout", "status", "deployment/controller", "--timeout=60s")
}

// nodesKnowTheirPlace holds that nodes have the provider id, zone and region that the tool gives them.
func nodesKnowTheirPlace(t *testing.T, d *datacenter, c *cluster, places map[string]string) {
	for name, want := range places {
		n, err := c.client(t).CoreV1().Nodes().Get(t.Context(), name, metav1.GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		got := strings.Join([]string{n.Spec.ProviderID, n.Labels[corev1.LabelTopologyZone], n.Labels[corev1.LabelTopologyRegion]}, " ")
		if want = strings.ReplaceAll(want, "ID", d.instance(t, name).ID); got != want {
			t.Errorf("%s is at %q, want %q", name, got, want)
		}
	}
}

// bastionComesBack has somebody delete the only way to the hosts: up makes another bastion, and continues.
func bastionComesBack(t *testing.T, d *datacenter, c *cluster) {
	d.lose(t, c.name+"-bastion")
	c.cli(t, "plan", c.spec, "--detailed-exitcode").exits(t, 2).says(t, c.name+"-bastion", "no host is reachable")
	c.cli(t, "up", c.spec, "--yes").exits(t, 0)
	c.cli(t, "plan", c.spec, "--detailed-exitcode").exits(t, 0).says(t, "No changes")
}

// otherMachines gives the control planes another instance type: up refuses, and each is recreated
// alone, alive as it is, while the API continues answering.
func otherMachines(t *testing.T, d *datacenter, c *cluster) {
	c.edit(t, "      controlPlane:\n        instanceType: m6i.large\n", "      controlPlane:\n        instanceType: m6i.xlarge\n")
	before := d.ids(t)
	for i, host := range []string{"cp-1", "cp-2", "cp-3"} {
		host = c.name + "-" + host
		c.cli(t, "up", c.spec, "--yes").exits(t, 3).says(t, "instanceType m6i.large -> m6i.xlarge", "clusterctl replace "+c.spec+" "+host+" --force")
		r := c.cli(t, "replace", c.spec, host, "--force", "--yes")
		r.exits(t, 0)
		if i == 0 {
			r.says(t, "e2e-aws-cp-2 also needs to be replaced", "e2e-aws-cp-3 also needs to be replaced")
		}
		after := d.ids(t)
		for name, id := range before {
			if (after[name] == id) == (name == host) {
				t.Errorf("%s replaced: %s was %s and is %s", host, name, id, after[name])
			}
		}
		before = after
		c.heals(t)
	}
	c.cli(t, "plan", c.spec, "--detailed-exitcode").exits(t, 0)
}

// ids are the cluster's instances, by name.
func (d *datacenter) ids(t *testing.T) map[string]string {
	t.Helper()
	things, err := d.world.Things()
	if err != nil {
		t.Fatal(err)
	}
	out := map[string]string{}
	for _, th := range things {
		if th.Type == d.cloud.machine {
			out[th.Name] = th.ID
		}
	}
	return out
}

// etcdMoves gives etcd a machine that is no node, and has nothing of Kubernetes on it.
func etcdMoves(t *testing.T, d *datacenter, c *cluster) {
	c.edit(t, "  controlPlane:\n    replicas: 1\n", "  etcd: {replicas: 1}\n  controlPlane:\n    replicas: 1\n")
	c.cli(t, "up", c.spec, "--yes").exits(t, 0)
	d.has(t, "cp-1", "default-1", "etcd-1")
	const running = "systemctl list-units --plain --no-legend --state=active etcd.service kubelet.service kube-apiserver.service | cut -d ' ' -f 1"
	for host, want := range map[string]string{"etcd-1": "etcd.service", "cp-1": "kube-apiserver.service kubelet.service"} {
		got := c.cli(t, "ssh", c.spec, c.name+"-"+host, "--", "sh", "-c", running)
		if units := strings.Join(strings.Fields(got.stdout), " "); units != want {
			t.Errorf("on %s run %q, want %q", host, units, want)
		}
	}
	upAgainInTheCloud(t, d, c)
	c.well(t)
}

// leaveTheCloud takes two of three control planes and a worker away, instances included.
func leaveTheCloud(t *testing.T, d *datacenter, c *cluster) {
	c.edit(t, "  controlPlane:\n    replicas: 3\n", "  controlPlane:\n    replicas: 1\n")
	c.edit(t, "    - name: default\n      replicas: 2\n", "    - name: default\n      replicas: 1\n")
	c.cli(t, "up", c.spec, "--yes").exits(t, 3).says(t, "--allow-remove e2e-aws-cp-3")
	d.has(t, "cp-1", "cp-2", "cp-3", "default-1", "default-2")
	c.cli(t, "up", c.spec, "--yes", "--allow-remove", "e2e-aws-cp-2", "--allow-remove", "e2e-aws-cp-3").exits(t, 0)
	d.has(t, "cp-1", "default-1")
	c.cli(t, "plan", c.spec, "--detailed-exitcode").exits(t, 0)
	if got := strings.Fields(c.kubectl(t, "get", "nodes", "--output", "name")); !slices.Equal(got, []string{"node/e2e-aws-cp-1", "node/e2e-aws-default-1"}) {
		t.Errorf("nodes: %v", got)
	}
	c.well(t)
	d.balances(t, "cp-1", "default-1")
}

// TestCloud takes the example's cluster on AWS through its life: with the real engine, in a cloud
// whose instances are machines of this one.
func TestCloud(t *testing.T) {
	d := newDatacenter(t, onAWS(), "e2e-aws")
	d.balance(t)
	d.amazon(t)
	d.live(t, awsSpec(t),
		cloudPart{"UpGoesOnAfterAFault", upAfterFault},
		cloudPart{"PodsAnswerAndTheBalancerToo", cloudWorks},
		cloudPart{"NodesKnowTheirInstances", nodesKnowTheirInstances},
		cloudPart{"ServiceHasALoadBalancer", serviceHasALoadBalancer},
		cloudPart{"SecretsStayOutOfTheCloud", secretsStayOut},
		cloudPart{"UpAgainChangesNothing", upAgainInTheCloud},
		cloudPart{"WorkerWhoseAnswerWasLostIsAdopted", scaleAfterOrphan},
		cloudPart{"UpNamesADeadControlPlane", upWithoutAControlPlane},
		cloudPart{"DeadControlPlaneIsMadeAnew", replaceControlPlane},
		cloudPart{"DownStopsAtWhatIsLeft", leftInTheCloud},
		cloudPart{"DownLeavesNothing", downInTheCloud},
	)
}
