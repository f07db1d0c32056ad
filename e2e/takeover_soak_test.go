//go:build soak

package e2e

import (
	"strings"
	"testing"
	"time"

	"clusterctl/e2e/harness"
)

// adoptionUnderLoad runs a step under API load, and logs its disruption.
func adoptionUnderLoad(t *testing.T, a *harness.Adoption, step string, do func()) {
	t.Helper()
	client, began := harness.StartClient(t, a.Kubeadm.Client(t), 50*time.Millisecond, time.Second), time.Now()
	a.Tenant.EndPeriod()
	do()
	took, result := time.Since(began).Round(time.Second), client.End()
	t.Logf("result: %s took %v; API: %v; tenant: %v", step, took, result, a.Tenant.EndPeriod())
	if result.Lost > 0 {
		t.Errorf("%s lost %d acknowledged API writes", step, result.Lost)
	}
	if t.Failed() {
		t.FailNow()
	}
}

// takeOver adopts a cluster, rolls it back, adopts it again and finalizes the adoption.
func takeOver(t *testing.T, a *harness.Adoption) {
	underLoad := func(step string, do func()) { t.Helper(); adoptionUnderLoad(t, a, step, do) }
	refused := func(says string, args ...string) { t.Helper(); a.CLI(t, args...).Exits(t, 3).Says(t, says) }

	for _, args := range [][]string{{"plan", a.Spec}, {"up", a.Spec, "--yes"}} {
		refusal := a.CLI(t, args...).Exits(t, 1).Says(t, "to take over a running kubeadm cluster:", "clusterctl spec import FILE --host ADDRESS", "clusterctl adopt FILE")
		if strings.Contains(refusal.Stdout+refusal.Stderr, "kube-apiserver.service") {
			t.Errorf("%s shows the plan of a new cluster:\n%s%s", args[0], refusal.Stdout, refusal.Stderr)
		}
	}
	underLoad("adopt", func() {
		a.VerifyEditsNamed(t, a.Adopt(t).Says(t, "saved an etcd snapshot", "the adoption is open", "When you have checked your workloads: clusterctl adopt "))
	})
	a.VerifyAdopted(t)
	a.AwaitNoProblems(t, "the adoption from kubeadm is open")
	if again := a.Adopt(t); strings.Contains(again.Stderr, "bundle: ") {
		t.Errorf("a second run repeats finished steps:\n%s", again.Stderr)
	}
	refused(`is open, so "certs rotate --ca" cannot run`, "certs", "rotate", a.Spec, "--ca", "cluster", "--yes")
	refused(`is open, so "down" cannot run`, "down", a.Spec, "--yes")
	refused("spec.kubernetes.version cannot change", "upgrade", a.Spec, "--to", harness.KubernetesVersion, "--yes")
	upAndBackUp(t, a)
	a.Kubeadm.Kubectl(t, "create", "secret", "generic", "later", "--from-literal=value=1")

	underLoad("rollback", func() { a.Adopt(t, "--rollback") })
	a.VerifyRolledBack(t)
	a.Kubeadm.Kubectl(t, "get", "secret", "later")

	underLoad("second adopt", func() { a.Adopt(t) })
	a.VerifyStaticPodsKept(t)
	a.PrepareFinalizing(t)
	finalizingStopsAtNewFiles(t, a)
	underLoad("finalize", func() {
		a.Adopt(t, "--finalize").Says(t, "Remove the kubeadm and kubelet packages from the hosts, as docs/guides/kubeadm.md describes.")
	})
	a.VerifyAdopted(t)
	a.VerifyPodsKept(t)
	refused("is final", "adopt", a.Spec, "--rollback", "--yes")
	for _, h := range a.Inventory(t).Hosts {
		left := a.Kubeadm.Shell(t, h.Name, "find /etc/kubernetes /var/lib/clusterctl /var/lib/kubelet -maxdepth 5 -name 'apiserver.key' -o -name 'kubeadm*' -o -name '*retired' -o -name 'front-proxy-ca.key'")
		if left != "" {
			t.Errorf("%s still has %s", h.Name, left)
		}
	}
}

// operateAdopted takes a finalized cluster through the rest of its life.
func operateAdopted(t *testing.T, a *harness.Adoption) {
	underLoad := func(step string, do func()) { t.Helper(); adoptionUnderLoad(t, a, step, do) }
	a.Edit(t, "version: "+harness.FormerVersion, "version: "+harness.KubernetesVersion)
	a.Edit(t, "server: none", "server: coredns")
	underLoad("upgrade", func() { a.CLI(t, "upgrade", a.Spec, "--yes").Exits(t, 0) })
	underLoad("certificate rotation", func() { a.CLI(t, "certs", "rotate", a.Spec, "--yes").Exits(t, 0) })
	a.VerifyAdopted(t)

	a.CLI(t, "etcd", "backup", a.Spec).Exits(t, 0)
	a.Kubeadm.Kubectl(t, "delete", "secret", "password")
	a.CLI(t, "etcd", "restore", a.Spec, "--from", "latest", "--yes").Exits(t, 0)
	a.VerifyAdopted(t)

	a.CLI(t, "down", a.Spec, "--yes").Exits(t, 0)
	kept := a.Kubeadm.Shell(t, a.Kubeadm.Inventory.Hosts[0].Name, "ls /var/lib/containerd /usr/bin/containerd /etc/containerd/config.toml")
	if !strings.Contains(kept, "io.containerd.content") {
		t.Errorf("down deleted the images of the host's own containerd: %s", kept)
	}
}

// upAndBackUp runs the routine commands of an open adoption, and the backup timer's service.
func upAndBackUp(t *testing.T, a *harness.Adoption) {
	t.Helper()
	a.CLI(t, "up", a.Spec, "--yes").Exits(t, 0)
	a.CLI(t, "etcd", "backup", a.Spec).Exits(t, 0)
	a.Kubeadm.Shell(t, a.Kubeadm.Inventory.Hosts[0].Name, "systemctl start etcd-backup.service")
}

func finalizingStopsAtNewFiles(t *testing.T, a *harness.Adoption) {
	t.Helper()
	const manifest, key = "/etc/kubernetes/manifests/later.yml", "/var/lib/kubelet/pki/mine.key"
	host := a.Kubeadm.Inventory.Hosts[0].Name
	a.Kubeadm.Shell(t, host, "echo 'kind: Pod' >"+manifest+" && touch "+key)
	a.CLI(t, "adopt", a.Spec, "--finalize", "--yes").Exits(t, 1).Says(t, "has changed since the import", "later", "did not create: "+key)
	a.Kubeadm.Shell(t, host, "rm "+manifest+" "+key)
}
