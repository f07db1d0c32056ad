//go:build soak

package e2e

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"clusterctl/e2e/harness"
	"clusterctl/e2e/standin"
)

// upAfterFault has the cloud refuse one control plane in the middle of the first up.
func upAfterFault(t *testing.T, d *harness.Datacenter, c *harness.Cluster) {
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode", "--full").Exits(t, 2).Says(t, "create host "+c.Name+"-cp-1")
	d.RequireInstances(t)
	d.SetFaults(t, map[string]standin.Fault{"create " + c.Name + "-cp-3": standin.Fail})
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 1).Says(t, c.Name+"-cp-3: ", "InsufficientInstanceCapacity")
	d.SetFaults(t, nil)
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 2).Says(t, "create host "+c.Name+"-cp-3")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	d.RequireInstances(t, "cp-1", "cp-2", "cp-3", "default-1")
}

func upAgainInTheCloud(t *testing.T, _ *harness.Datacenter, c *harness.Cluster) {
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0).Says(t, "No changes")
}

// secretsStayOut looks for the cluster's secrets, the key to its hosts and the cloud's credentials in all
// that the cloud was told, in what the engine keeps (state, history, backups), in what commands printed,
// and in the journal; and for the engine's passphrase everywhere but in its file.
func secretsStayOut(t *testing.T, d *harness.Datacenter, c *harness.Cluster) {
	kept := filepath.Join(c.StateDir(), "pulumi")
	passphrase, err := os.ReadFile(filepath.Join(kept, "passphrase"))
	if err != nil {
		t.Fatal(err)
	}
	key, err := os.ReadFile(filepath.Join(c.StateDir(), "ssh", "id_ed25519"))
	if err != nil {
		t.Fatal(err)
	}
	var hosts []string
	for _, name := range d.Instances(t) {
		hosts = append(hosts, c.Name+"-"+name)
	}
	secrets := append(harness.Canaries(t, c, hosts), strings.TrimSpace(string(passphrase)), strings.Split(string(key), "\n")[2], harness.CloudCanary)
	var seen int
	for _, root := range []string{d.World.Dir, kept, filepath.Join(d.World.Dir, "..", "pulumi"), harness.CommandLog(), filepath.Join(c.StateDir(), "journal.jsonl")} {
		err := filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error {
			switch {
			case err != nil:
				return err
			case e.Name() == "plugins": // the stand-in itself
				return fs.SkipDir
			case e.Type().IsRegular() && path != filepath.Join(kept, "passphrase"):
				seen++
				harness.VerifyNoSecrets(t, path, secrets)
			}
			return nil
		})
		if err != nil {
			t.Error(err)
		}
	}
	t.Logf("looked for %d traits of secrets in %d files", len(secrets), seen)
}

// cloudWorks holds that nodes are Ready as a user sees them, through the load balancer, and that a
// pod answers.
func cloudWorks(t *testing.T, _ *harness.Datacenter, c *harness.Cluster) {
	names := []string{c.Name + "-cp-1", c.Name + "-cp-2", c.Name + "-cp-3", c.Name + "-default-1"}
	if err := c.NodesReady(t.Context(), c.Client(t), names...); err != nil {
		t.Error(err)
	}
	c.ImportImage(t, names[3])
	c.Kubectl(t, "apply", "--filename", harness.Manifest(t, "web.yaml"))
	c.Kubectl(t, "rollout", "status", "deployment/web", "--timeout=90s")
	pods := c.Pods(t, c.Client(t), "app=web")
	if len(pods) < 2 {
		t.Fatalf("%d pods", len(pods))
	}
	if got := c.Exec(t, pods[0].Name, "get", "http://web.default.svc.cluster.local/hostname"); !strings.HasPrefix(got, "web-") {
		t.Errorf("the Service answered %q", got)
	}
	c.AwaitNoProblems(t)
}

// scaleAfterOrphan adds a worker, and the plugin dies after the cloud made it.
func scaleAfterOrphan(t *testing.T, d *harness.Datacenter, c *harness.Cluster) {
	c.Edit(t, "    - name: default\n      replicas: 1\n", "    - name: default\n      replicas: 2\n")
	d.SetFaults(t, map[string]standin.Fault{"create " + c.Name + "-default-2": standin.Orphan})
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 1)
	d.SetFaults(t, nil)
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 2).Says(t, "adopt host "+c.Name+"-default-2")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	d.RequireInstances(t, "cp-1", "cp-2", "cp-3", "default-1", "default-2")
	if err := c.NodesReady(t.Context(), c.Client(t), c.Name+"-default-2"); err != nil {
		t.Error(err)
	}
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
}

// dead is the control plane that is lost.
const dead = "cp-2"

// upWithoutAControlPlane terminates a control plane: up says so, and the cloud controller removes its node.
func upWithoutAControlPlane(t *testing.T, d *harness.Datacenter, c *harness.Cluster) {
	d.DeleteInstance(t, c.Name+"-"+dead)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 4).Says(t, c.Name+"-"+dead)
	nodeGoes(t, c, c.Name+"-"+dead)
}

// replaceControlPlane has another control plane made in the place of one that was terminated, and starts
// a second run meanwhile.
func replaceControlPlane(t *testing.T, d *harness.Datacenter, c *harness.Cluster) {
	lost := c.Name + "-" + dead
	if slices.Contains(d.Instances(t), dead) {
		d.DeleteInstance(t, lost)
	}
	d.SetFaults(t, map[string]standin.Fault{"create " + lost: standin.Slow})
	release := func() {
		if err := os.WriteFile(filepath.Join(d.World.Dir, "go"), nil, 0o600); err != nil {
			t.Error(err)
		}
	}
	defer release() // The plugin outlives a killed command.
	before := d.Calls(t, "create "+d.Cloud.MachineType+" "+lost)
	first := harness.Command{Args: []string{"replace", c.Spec, lost, "--yes"}, Env: c.Env, Timeout: 15 * time.Minute}.Start(t)
	harness.Eventually(t, 5*time.Minute, "the cloud is asked for another one", func(context.Context) error {
		if d.Calls(t, "create "+d.Cloud.MachineType+" "+lost) == before {
			return errors.New(first.Stderr.String())
		}
		return nil
	})
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 5).Says(t, "process "+strconv.Itoa(first.Cmd.Process.Pid))
	release()
	first.Wait(t).Exits(t, 0).Says(t, "2 of 3 voting members are reachable, 2 required")
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
	c.AwaitHealthy(t)
}

// leftInTheCloud has down find a security group that no load balancer has any more, when the load balancer
// of a Service is gone: it would hold the network.
func leftInTheCloud(t *testing.T, d *harness.Datacenter, c *harness.Cluster) {
	things, err := d.World.Things()
	if err != nil {
		t.Fatal(err)
	}
	network := things[slices.IndexFunc(things, func(th standin.Thing) bool { return th.Type == "aws:ec2/vpc:Vpc" })].ID
	group := standin.Thing{ID: "sg-0123", Type: "aws:ec2/securityGroup:SecurityGroup", Name: "k8s-elb-a0",
		Inputs: map[string]any{"vpcId": network, "tags": map[string]any{"kubernetes.io/cluster/e2e-aws": "owned"}}}
	if err := d.World.Put(group); err != nil {
		t.Fatal(err)
	}
	before := d.Instances(t)
	c.CLI(t, "down", c.Spec, "--yes").Exits(t, 1).Says(t, "security group sg-0123")
	d.RequireInstances(t, before...)
	if got := c.Kubectl(t, "get", "services", "--output", "name"); strings.Contains(got, "front") {
		t.Errorf("the Service with a load balancer is there still: %s", got)
	}
	if left := d.Balancers(t); len(left) > 0 {
		t.Errorf("the Service's load balancer is there still: %v", left)
	}
	if err := d.World.Delete(group.ID); err != nil {
		t.Fatal(err)
	}
}

// downInTheCloud leaves nothing, neither there nor here.
func downInTheCloud(t *testing.T, d *harness.Datacenter, c *harness.Cluster) {
	c.CLI(t, "down", c.Spec, "--yes").Exits(t, 0)
	if things, err := d.World.Things(); err != nil || len(things) > 0 {
		t.Errorf("left in the cloud: %v %v", things, err)
	}
	if _, err := os.Stat(filepath.Dir(c.StateDir())); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("state is left: %v", err)
	}
	c.CLI(t, "down", c.Spec, "--yes").Exits(t, 0).Says(t, "Nothing is left")
}

// bastionComesBack has somebody delete the only way to the hosts: up makes another bastion, and continues.
func bastionComesBack(t *testing.T, d *harness.Datacenter, c *harness.Cluster) {
	d.DeleteInstance(t, c.Name+"-bastion")
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 2).Says(t, c.Name+"-bastion", "no host is reachable")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0).Says(t, "No changes")
}

// otherMachines gives the control planes another instance type: up refuses, and each is recreated
// alone, alive as it is, while the API continues answering.
func otherMachines(t *testing.T, d *harness.Datacenter, c *harness.Cluster) {
	c.Edit(t, "      controlPlane:\n        instanceType: m6i.large\n", "      controlPlane:\n        instanceType: m6i.xlarge\n")
	before := d.InstanceIDs(t)
	for i, host := range []string{"cp-1", "cp-2", "cp-3"} {
		host = c.Name + "-" + host
		c.CLI(t, "up", c.Spec, "--yes").Exits(t, 3).Says(t, "instanceType m6i.large -> m6i.xlarge", "clusterctl replace "+c.Spec+" "+host+" --force")
		r := c.CLI(t, "replace", c.Spec, host, "--force", "--yes")
		r.Exits(t, 0)
		if i == 0 {
			r.Says(t, "e2e-aws-cp-2 also needs to be replaced", "e2e-aws-cp-3 also needs to be replaced")
		}
		after := d.InstanceIDs(t)
		for name, id := range before {
			if (after[name] == id) == (name == host) {
				t.Errorf("%s replaced: %s was %s and is %s", host, name, id, after[name])
			}
		}
		before = after
		c.AwaitHealthy(t)
	}
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
}

// etcdMoves gives etcd a machine that is no node, and has nothing of Kubernetes on it.
func etcdMoves(t *testing.T, d *harness.Datacenter, c *harness.Cluster) {
	c.Edit(t, "  controlPlane:\n    replicas: 1\n", "  etcd: {replicas: 1}\n  controlPlane:\n    replicas: 1\n")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	d.RequireInstances(t, "cp-1", "default-1", "etcd-1")
	const running = "systemctl list-units --plain --no-legend --state=active etcd.service kubelet.service kube-apiserver.service | cut -d ' ' -f 1"
	for host, want := range map[string]string{"etcd-1": "etcd.service", "cp-1": "kube-apiserver.service kubelet.service"} {
		got := c.CLI(t, "ssh", c.Spec, c.Name+"-"+host, "--", "sh", "-c", running)
		if units := strings.Join(strings.Fields(got.Stdout), " "); units != want {
			t.Errorf("on %s run %q, want %q", host, units, want)
		}
	}
	upAgainInTheCloud(t, d, c)
	c.AwaitNoProblems(t)
}

// leaveTheCloud takes two of three control planes and a worker away, instances included.
func leaveTheCloud(t *testing.T, d *harness.Datacenter, c *harness.Cluster) {
	c.Edit(t, "  controlPlane:\n    replicas: 3\n", "  controlPlane:\n    replicas: 1\n")
	c.Edit(t, "    - name: default\n      replicas: 2\n", "    - name: default\n      replicas: 1\n")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 3).Says(t, "--allow-remove e2e-aws-cp-3")
	d.RequireInstances(t, "cp-1", "cp-2", "cp-3", "default-1", "default-2")
	c.CLI(t, "up", c.Spec, "--yes", "--allow-remove", "e2e-aws-cp-2", "--allow-remove", "e2e-aws-cp-3").Exits(t, 0)
	d.RequireInstances(t, "cp-1", "default-1")
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
	if got := strings.Fields(c.Kubectl(t, "get", "nodes", "--output", "name")); !slices.Equal(got, []string{"node/e2e-aws-cp-1", "node/e2e-aws-default-1"}) {
		t.Errorf("nodes: %v", got)
	}
	c.AwaitNoProblems(t)
	d.AwaitBalancerTargets(t, "default-1")
}
