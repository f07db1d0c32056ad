package harness

import (
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"clusterctl/e2e/kubeadm"
	"clusterctl/provision/inventory"
)

func (a *Adoption) importSpec(t *testing.T, file string) Result {
	t.Helper()
	k := a.Kubeadm
	return a.CLI(t, "spec", "import", file, "--host", "root@"+k.Inventory.Hosts[0].Address.String(), "--key", k.KeyPath, "--known-hosts", k.KnownHostsPath)
}

// VerifyImportWithoutBundle requires that an import warns about its omitted checks only if the cache has no bundle.
func (a *Adoption) VerifyImportWithoutBundle(t *testing.T) {
	t.Helper()
	const warning = "the component arguments were not checked"
	if r := a.importSpec(t, filepath.Join(t.TempDir(), "with.yaml")).Exits(t, 0); mentions(r.Stdout+r.Stderr, warning) {
		t.Errorf("the import ignores the bundle:\n%s", r.Stderr)
	}
	defer func(env []string) { a.Env = env }(a.Env)
	a.Env = append(a.Env, "CLUSTERCTL_CACHE="+t.TempDir())
	a.importSpec(t, filepath.Join(t.TempDir(), "without.yaml")).Exits(t, 0).Says(t, warning)
}

// resolve requires that a command reports one obstacle of each edit, and fixes those. Without any, it does not run the command.
func (a *Adoption) resolve(t *testing.T, hosts []inventory.Host, obstacle func(kubeadm.Edit) kubeadm.Obstacle, command func() Result) {
	t.Helper()
	result := sync.OnceValue(command)
	for _, e := range a.edits {
		if text := obstacle(e).Says; text != "" {
			result().Says(t, text)
		}
	}
	if err := a.Kubeadm.Fix(t.Context(), hosts, obstacle); err != nil {
		t.Fatal(err)
	}
}

func (a *Adoption) resolveImportBlockers(t *testing.T) {
	t.Helper()
	a.resolve(t, a.Kubeadm.Nodes(), func(e kubeadm.Edit) kubeadm.Obstacle { return e.Import }, func() Result {
		return a.importSpec(t, filepath.Join(t.TempDir(), "blocked.yaml")).Exits(t, 1)
	})
}

// PrepareFinalizing changes the edits that use the files which finalizing deletes. Without --yes, the command only shows its plan.
func (a *Adoption) PrepareFinalizing(t *testing.T) {
	t.Helper()
	a.resolve(t, a.Kubeadm.Nodes(), func(e kubeadm.Edit) kubeadm.Obstacle { return e.Finalize }, func() Result { return a.CLI(t, "adopt", a.Spec, "--finalize") })
}

// AddSpareHost adds the spare host to the first pool, with the files that the plan asks for.
func (a *Adoption) AddSpareHost(t *testing.T) {
	t.Helper()
	spare, _ := a.Kubeadm.Inventory.Get(kubeadm.SpareHost)
	a.Edit(t, "- name: worker1.internal", fmt.Sprintf("- {name: %s, address: %s}\n        - name: worker1.internal", spare.Name, spare.Address))
	a.resolve(t, []inventory.Host{spare}, func(e kubeadm.Edit) kubeadm.Obstacle { return e.NewHost }, func() Result { return a.CLI(t, "plan", a.Spec).Exits(t, 0) })
	const unit = "/etc/systemd/system/kube-proxy.service"
	a.Kubeadm.Shell(t, spare.Name, "echo '[Unit]' >"+unit)
	a.CLI(t, "up", a.Spec, "--yes").Exits(t, 1).Says(t, "units that clusterctl did not install", "kube-proxy.service")
	a.Kubeadm.Shell(t, spare.Name, "rm "+unit+"; systemctl daemon-reload")
	a.CLI(t, "up", a.Spec, "--yes").Exits(t, 0)
	a.disconnect()
}

// PruneImages deletes the unused images of all nodes, as a cleanup job does. Stopped containers would protect theirs.
func (a *Adoption) PruneImages(t *testing.T) {
	t.Helper()
	for _, h := range a.Kubeadm.Nodes() {
		a.Kubeadm.Shell(t, h.Name, "crictl ps --quiet --state exited --name '^(etcd|kube-.*)$' | xargs -r crictl rm || :; crictl --timeout 60s rmi --prune")
	}
}

// restorable returns the state of the first host that an adoption changes and a rollback restores.
func (a *Adoption) restorable(t *testing.T) map[string][]string {
	t.Helper()
	run := func(script string) []string {
		return strings.Split(a.Kubeadm.Shell(t, a.Kubeadm.Inventory.Hosts[0].Name, script), "\n")
	}
	out := map[string][]string{"pinned images": run(`ctr --namespace k8s.io images list --quiet 'labels."io.cri-containerd.pinned"==pinned'`)}
	for _, e := range a.edits {
		if e.Restored != "" {
			out[e.Name] = run(e.Restored)
		}
	}
	return out
}
