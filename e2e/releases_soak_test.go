//go:build soak

package e2e

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"filippo.io/age"

	"clusterctl/e2e/harness"
	"clusterctl/e2e/kubeadm"
)

// A cluster of format 1 keeps its reservations, which are empty. up also accepts a file mode that is stricter than today's.
func TestHAClusterOfFormat1GetsTodaysDefaults(t *testing.T) {
	updatesHACluster(t, "4abefdb", `kubelet-config.yaml:((kube|system)Reserved|  cpu|  memory):`, `clusterctl-renewal.timer has mode (600|644)`)
}

func TestHAClusterOfFormat7GetsTodaysDefaults(t *testing.T) { updatesHACluster(t, "203ce93a") }
func TestHAClusterOfFormat8GetsTodaysDefaults(t *testing.T) { updatesHACluster(t, "acf68c86") }

func TestBackupOfFormat1IsRestored(t *testing.T) { restoresBackup(t, "4abefdb") }
func TestBackupOfFormat8IsRestored(t *testing.T) { restoresBackup(t, "acf68c86") }

// TestCloudStackOfFormat8Opens plans, updates and deletes the machines that release acf68c86 created.
//
//suite:make pulumi
func TestCloudStackOfFormat8Opens(t *testing.T) {
	buildReleasedBundle(t)
	previous := previousBinary(t, "acf68c86")
	d := harness.NewDatacenter(t, harness.VSphere(), "e2e-vsphere")
	d.Run(t, harness.Replace(t, vsphereSpec(t), harness.KubernetesVersion, releasedVersion), []harness.Scenario{
		{Name: "KeepsTheMachines", Run: func(t *testing.T, c *harness.Cluster) {
			runPrevious(t, previous, c, "up", c.Spec, "--yes")
			bootID := func() string {
				return c.Shell(t, c.Name+"-cp-1", "systemctl show --property InvocationID systemd-journald")
			}
			before := bootID()
			upAgainInTheCloud(t, d, c)
			if d.RequireInstances(t, "cp-1", "cp-2", "cp-3", "default-1"); bootID() != before {
				t.Error("a machine was recreated")
			}
		}},
		{Name: "DownLeavesNothing", Needs: "KeepsTheMachines", Run: harness.With(d, downInTheCloud)},
	})
}

// TestFinalizedAdoptionEqualsANewCluster removes the adopted cluster, and creates one from the same spec on the same host.
//
//suite:make former-bundle
func TestFinalizedAdoptionEqualsANewCluster(t *testing.T) {
	a := harness.NewAdoption(t, kubeadm.Options{Name: "e2e-adopt-equal"})
	host := a.Kubeadm.Inventory.Hosts[0].Name
	a.Adopt(t)
	a.Adopt(t, "--finalize")
	a.CLI(t, "up", a.Spec, "--yes").Exits(t, 0)
	a.VerifyPodsKept(t)
	a.VerifyAdopted(t)
	a.Shell(t, host, "rm -f /etc/kubernetes/admin.conf /etc/kubernetes/super-admin.conf") // An adoption leaves them to the user.
	a.Shell(t, host, "nft list table inet clusterctl-tunnel")
	adopted := a.Configuration(t, host)

	a.CLI(t, "down", a.Spec, "--yes").Exits(t, 0)
	a.Shell(t, host, `systemctl disable --now kubelet containerd; cd /usr/lib/systemd/system &&
		rm -rf containerd.service kubelet.service kubelet.service.d /run/containerd/containerd.sock && systemctl daemon-reload`)
	// The user installs the CNI, so the new cluster has neither its DaemonSet nor its configuration.
	text, err := os.ReadFile(a.Spec)
	if err != nil {
		t.Fatal(err)
	}
	a.Write(t, regexp.MustCompile(`(?m)^ *daemonSet: .*\n`).ReplaceAllString(string(text), ""))
	a.CLI(t, "up", a.Spec, "--yes").Exits(t, 0)
	different := []string{
		`^/etc/cni/net\.d/`, `^/etc/(systemd/system/)?clusterctl-tunnel\.`, // The tunnel's port follows from the DaemonSet.
		`^/etc/kubernetes/etcd-start\.env`,                          // Only a member without data reads it.
		`^/etc/systemd/system/kubelet\.service\.d/10-kubeadm\.conf`, // It hides a file of kubeadm's package.
	}
	adopted.Without(different...).RequireEqualToNew(t, a.Configuration(t, host).Without(different...))
}

func runPrevious(t *testing.T, previous string, c *harness.Cluster, args ...string) {
	t.Helper()
	harness.Command{Program: previous, Args: args, Env: c.Env}.Run(t).Exits(t, 0)
}

// updatesHACluster requires that one up keeps the pods, the data and the API of an earlier release's cluster, and gives its
// hosts the files of a new cluster, except for the lines that match a kept pattern.
func updatesHACluster(t *testing.T, commit string, kept ...string) {
	const plane, worker = "e2e-update-cp-1", "e2e-update-default-1"
	buildReleasedBundle(t)
	previous := previousBinary(t, commit)
	c := harness.NewCluster(t, "e2e-update", `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: e2e-update}
spec:
  kubernetes: {version: `+releasedVersion+`}
  provider: {local: {}}
  controlPlane: {replicas: 3}
  workers: [{name: default, replicas: 1}]
`)
	runPrevious(t, previous, c, "up", c.Spec, "--yes")
	c.ImportImage(t, worker)
	c.Kubectl(t, "run", "survivor", "--image="+harness.TestImage, "--image-pull-policy=Never", "--restart=Never")
	c.Kubectl(t, "wait", "--for=condition=Ready", "pod/survivor", "--timeout=60s")
	container := func() string { return c.Shell(t, worker, "crictl ps --quiet --name survivor") }
	started := container()

	ledger := c.StartLedger(t)
	client := harness.StartClient(t, c.BalancedClient(t, worker), 50*time.Millisecond, time.Second)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	harness.StopClient(t, client)
	if acknowledged, lost := ledger.Close(t); acknowledged == 0 || len(lost) > 0 {
		t.Errorf("%d of %d writes were lost", len(lost), acknowledged)
	}
	if now := container(); now != started || started == "" {
		t.Errorf("the pod's container is %q, before %q", now, started)
	}
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
	c.VerifyHA(t)

	updated := c.Configuration(t, plane, worker)
	text, err := os.ReadFile(c.Spec)
	if err != nil {
		t.Fatal(err)
	}
	fresh := harness.NewCluster(t, c.Name, string(text))
	fresh.CLI(t, "up", fresh.Spec, "--yes").Exits(t, 0)
	updated.Without(kept...).RequireEqualToNew(t, fresh.Configuration(t, plane, worker).Without(kept...))
}

// restoresBackup brings back a cluster that has lost its control plane and its state, from the backup of an earlier release.
func restoresBackup(t *testing.T, commit string) {
	buildReleasedBundle(t)
	previous, r := previousBinary(t, commit), harness.NewRack(t, "e2e-rack")
	reader, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	specOn := func(machines string) string {
		text := harness.Replace(t, r.Spec("e2e-earlier", r.Machines(t, machines)), harness.KubernetesVersion, releasedVersion)
		return text + "  state: {ageRecipients: [" + reader.Recipient().String() + "]}\n"
	}
	c := harness.NewCluster(t, "e2e-earlier", specOn("first"), "CLUSTERCTL_AGE_IDENTITY="+reader.String())
	runPrevious(t, previous, c, "up", c.Spec, "--yes")
	runPrevious(t, previous, c, "kubectl", c.Spec, "--", "create", "secret", "generic", "kept", "--from-literal=key=value")
	runPrevious(t, previous, c, "etcd", "backup", c.Spec)

	r.Destroy(t, "first")
	backups := t.TempDir()
	if err := errors.Join(os.CopyFS(backups, os.DirFS(filepath.Join(c.StateDir(), "backups"))), os.RemoveAll(c.StateDir())); err != nil {
		t.Fatal(err)
	}
	c.Write(t, specOn("second"))
	c.CLI(t, "etcd", "restore", c.Spec, "--from", harness.Glob(t, filepath.Join(backups, "*.db"))[0], "--yes").Exits(t, 0)
	if got := c.Kubectl(t, "get", "secret/kept", "--output=go-template={{.data.key | base64decode}}"); got != "value" {
		t.Errorf("the Secret has the value %q", got)
	}
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
}
