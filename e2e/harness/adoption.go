package harness

import (
	"context"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"clusterctl/e2e/kill"
	"clusterctl/e2e/kubeadm"
	"clusterctl/e2e/load"
	"clusterctl/e2e/tenant"
)

// Adoption is a kubeadm cluster with a tenant, and the spec that was imported from it.
type Adoption struct {
	*Cluster
	Kubeadm Kubeadm
	Tenant  *tenant.Client

	token      kubernetes.Interface // logs in with a token that kubeadm's API server issued
	pods       string               // see workloadPods
	staticPods string               // see ownStaticPods
	hostFiles  map[string]string    // by host; see files
	objects    map[string][]string  // see apiObjects
	edits      []kubeadm.Edit
	probed     map[string][]string // see probe
	restored   map[string][]string // see restorable
}

const adoptedSecret = "written under kubeadm"

// NewAdoption creates a kubeadm cluster, fills it, and runs "spec import".
func NewAdoption(t *testing.T, o kubeadm.Options) *Adoption {
	t.Helper()
	a := &Adoption{Cluster: &Cluster{Name: o.Name, Spec: filepath.Join(t.TempDir(), o.Name+".yaml")}, Kubeadm: NewKubeadm(t, o), hostFiles: map[string]string{}}
	t.Cleanup(a.disconnect)
	k := a.Kubeadm
	a.Tenant = k.StartTenant(t)
	a.replaceSplitPods(t)
	k.Kubectl(t, "create", "secret", "generic", "password", "--from-literal=value="+adoptedSecret)
	k.Kubectl(t, "create", "rolebinding", "reader", "--clusterrole=view", "--serviceaccount=default:default")
	config, err := clientcmd.BuildConfigFromFlags("", k.Kubeconfig)
	if err != nil {
		t.Fatal(err)
	}
	config = rest.AnonymousClientConfig(config)
	config.BearerToken = k.Kubectl(t, "create", "token", "default", "--duration=4h")
	if a.token, err = kubernetes.NewForConfig(config); err != nil {
		t.Fatal(err)
	}
	a.edits = slices.DeleteFunc(slices.Clone(o.Edits), func(e kubeadm.Edit) bool { return e.NeedsWorker && o.Workers == 0 })
	a.resolveImportBlockers(t)
	a.pods, a.staticPods = a.workloadPods(t), a.ownStaticPods(t)
	t.Logf("static pods:\n%s", a.staticPods)
	for _, h := range k.Inventory.Hosts {
		a.hostFiles[h.Name] = a.files(t, h.Name)
	}
	a.restored, a.objects = a.restorable(t), a.apiObjects(t)
	a.probed = a.probe(t)
	imported := a.importSpec(t, a.Spec).Exits(t, 0).Says(t, "Review the spec, then see the plan:")
	t.Logf("spec import:\n%s", imported.Stderr)
	a.VerifyEditsNamed(t, imported)
	a.verifyEditsCarried(t)
	a.verifyHostFiles(t)
	a.verifyComparisonSees(t)
	return a
}

// verifyComparisonSees plants a difference in a host's files, and requires that the comparison reports it.
func (a *Adoption) verifyComparisonSees(t *testing.T) {
	t.Helper()
	host := a.Kubeadm.Inventory.Hosts[0].Name
	a.Kubeadm.Shell(t, host, "chmod g+w /etc/default/kubelet; touch /opt/planted")
	changed := a.changedHostFiles(t)
	a.Kubeadm.Shell(t, host, "chmod g-w /etc/default/kubelet; rm /opt/planted")
	if !strings.Contains(changed, host+" - /etc/default/kubelet f 644") || !strings.Contains(changed, host+" + /opt/planted f") {
		t.Errorf("the comparison of the hosts' files misses a planted difference:\n%s", changed)
	}
}

// splitContainers prints the containers that have a shim of their own.
const splitContainers = `grep -las 'containerd-shim-runc-v[2]' /proc/[0-9]*/cmdline | while read -r f; do
  id=$(tr '\0' '\n' <"$f" | sed -n '/^-id$/{n;p;}')
  ! grep -qs '"io.kubernetes.cri.container-type":"container"' "/run/containerd/io.containerd.runtime.v2.task/k8s.io/$id/config.json" || echo "$id"
done`

// replaceSplitPods restarts the pods that any restart of containerd would restart. A new container starts a second shim
// if that of its sandbox does not accept a connection within 100 ms, which happens on a busy machine.
func (a *Adoption) replaceSplitPods(t *testing.T) {
	t.Helper()
	for _, h := range a.Kubeadm.Nodes() {
		for attempt := 1; ; attempt++ {
			split := strings.Fields(a.Kubeadm.Shell(t, h.Name, splitContainers))
			if len(split) == 0 {
				break
			}
			if attempt > 5 {
				t.Fatalf("%s still has containers with their own shims: %v", h.Name, split)
			}
			t.Logf("%s: restarting containerd, because containers have their own shims: %v", h.Name, split)
			a.Kubeadm.Shell(t, h.Name, "systemctl restart containerd")
			Eventually(t, 5*time.Minute, "the pods have restarted", func(ctx context.Context) error {
				pods, err := a.Kubeadm.Cluster.Kubectl(ctx, "get", "pods", "--all-namespaces",
					`--output=jsonpath={range .items[*].status.containerStatuses[*]}{.containerID}={.ready} {end}`)
				if err == nil && (strings.Contains(pods, "=false") || slices.ContainsFunc(split, func(id string) bool { return strings.Contains(pods, id) })) {
					return fmt.Errorf("the containers are %s", pods)
				}
				return err
			})
		}
	}
}

// workloadPods identifies the containers of the tenant, the CNI and CoreDNS. It omits the Job of "kubeadm upgrade plan",
// and static pods, which finalizing moves.
func (a *Adoption) workloadPods(t *testing.T) string {
	t.Helper()
	return a.Kubeadm.Kubectl(t, "get", "pods", "--all-namespaces", "--selector=tier!=control-plane,k8s-app!=kube-proxy,!job-name,!static",
		"--output=custom-columns=NAME:.metadata.name,CONTAINERS:.status.containerStatuses[*].containerID")
}

// ownStaticPods identifies the running containers of the static pods that the edits have started. It omits stopped
// containers, which the kubelet and PruneImages delete.
func (a *Adoption) ownStaticPods(t *testing.T) string {
	t.Helper()
	var out string
	for _, h := range a.Kubeadm.Nodes() {
		out += h.Name + ": " + a.Kubeadm.Shell(t, h.Name,
			`running=$(ctr --namespace k8s.io tasks list --quiet)
ctr --namespace k8s.io containers list --quiet 'labels."io.kubernetes.container.name"~="^(agent|kube-vip)$"' | grep -xF "$running" | sort | xargs`) + "\n"
	}
	return out
}

// VerifyStaticPodsKept fails if a static pod of the edits was restarted since the import. Finalizing restarts them.
func (a *Adoption) VerifyStaticPodsKept(t *testing.T) {
	t.Helper()
	if now := a.ownStaticPods(t); now != a.staticPods {
		t.Errorf("static pods were restarted; before:\n%s\nnow:\n%s", a.staticPods, now)
	}
}

// files lists a host's configuration and binaries with their modes, owners and checksums. useradd keeps backups whose
// names end in a dash.
func (a *Adoption) files(t *testing.T, host string) string {
	t.Helper()
	return a.Kubeadm.Shell(t, host, `list() {
  find /var/lib/kubelet `+kubeadm.KubeletDir+` -maxdepth 1 -type f ! -name '*_state' ! -name '.*' "$@" 2>/dev/null || :
  find /etc /opt /usr/local /usr/lib/systemd/system /var/lib/clusterctl /var/lib/etcd -xdev -path /var/lib/etcd/member -prune -o -path /etc/kubernetes/tmp -prune -o ! -name '*-' ! -name .pwd.lock "$@" 2>/dev/null || :
}
list -printf '%p %y %m %U:%G %l\n' | sort; list -type f -print | sort | xargs -d '\n' sha256sum`)
}

func (a *Adoption) changedHostFiles(t *testing.T) string {
	t.Helper()
	before, after := map[string][]string{}, map[string][]string{}
	for host, files := range a.hostFiles {
		before[host], after[host] = strings.Split(files, "\n"), strings.Split(a.files(t, host), "\n")
	}
	return changedLines(before, after)
}

func (a *Adoption) verifyHostFiles(t *testing.T) {
	t.Helper()
	if changed := a.changedHostFiles(t); changed != "" {
		t.Errorf("the hosts' files differ from kubeadm's:\n%s", changed)
	}
}

// Adopt runs "adopt" with flags to its end.
func (a *Adoption) Adopt(t *testing.T, flags ...string) Result {
	t.Helper()
	return a.CLI(t, append([]string{"adopt", a.Spec, "--yes"}, flags...)...).Exits(t, 0)
}

// Reboot reboots all hosts with clusterctl.
func (a *Adoption) Reboot(t *testing.T) {
	t.Helper()
	stop := load.Every(t.Context(), 500*time.Millisecond, func(context.Context) {
		if err := a.Kubeadm.PowerOn(t.Context()); err != nil { // Stopping must not interrupt a start.
			t.Errorf("cannot start the hosts: %v", err)
		}
	})
	result := a.CLI(t, "reboot", a.Spec, "--yes")
	stop()
	result.Exits(t, 0)
	a.disconnect() // The connections may lead to a previous boot.
}

// KillIn runs "adopt" with flags, and kills it in a phase. It reports whether the run lasted that long.
func (a *Adoption) KillIn(t *testing.T, phase string, pause time.Duration, flags ...string) bool {
	t.Helper()
	at := kill.Moment{Phase: phase, Pause: pause}
	outcome, err := kill.Up{Program: Paths.Program, Command: "adopt", Spec: a.Spec, Args: flags}.Run(t.Context(), at, (*os.Process).Kill)
	killed := outcome.Code == -1
	if !killed && (outcome.Code != 0 || err != nil && !outcome.Disturbed) {
		t.Fatalf("adopt %v ended with %d before the kill %v: %v\n%s", flags, outcome.Code, at, err, outcome.Text)
	}
	t.Logf("adopt %v, %v: killed %t, in phase %s after %d steps", flags, at, killed, outcome.Phase, outcome.Steps)
	return killed
}

// VerifyAccess checks the data, kubeadm's kubeconfig, an old token and the API server's path to each kubelet.
func (a *Adoption) VerifyAccess(t *testing.T) {
	t.Helper()
	Eventually(t, time.Minute, "the old token is accepted", func(ctx context.Context) error {
		_, err := a.token.CoreV1().Pods(metav1.NamespaceDefault).List(ctx, metav1.ListOptions{})
		return err
	})
	if got := a.Kubeadm.Kubectl(t, "get", "secret", "password", "--output=jsonpath={.data.value}"); got != base64.StdEncoding.EncodeToString([]byte(adoptedSecret)) {
		t.Errorf("the Secret has the value %q", got)
	}
	Eventually(t, time.Minute, "pod logs can be read", func(ctx context.Context) error { // A new client certificate closes connections.
		_, err := a.Kubeadm.Cluster.Kubectl(ctx, "logs", "--namespace=kube-flannel", "--selector=!none", "--tail=1")
		return err
	})
	VerifyTenantData(t, a.Tenant)
}

// VerifyPodsKept fails if a container of the workloads was restarted since the import.
func (a *Adoption) VerifyPodsKept(t *testing.T) {
	t.Helper()
	if now := a.workloadPods(t); now != a.pods {
		t.Errorf("containers were restarted; before:\n%s\nnow:\n%s", a.pods, now)
	}
}

// VerifyAdopted requires an empty plan and a healthy cluster.
func (a *Adoption) VerifyAdopted(t *testing.T) {
	t.Helper()
	a.CLI(t, "plan", a.Spec, "--detailed-exitcode").Exits(t, 0).Says(t, "No changes")
	a.AwaitNoProblems(t)
	a.VerifyAccess(t)
	a.verifyEditsKept(t)
}

// VerifyRolledBack requires a cluster that kubeadm can manage, and hosts that have the files from before the adoption.
func (a *Adoption) VerifyRolledBack(t *testing.T) {
	t.Helper()
	if err := a.Kubeadm.AwaitReady(t.Context()); err != nil {
		t.Fatal(err)
	}
	a.verifyHostFiles(t)
	a.verifyEditsKept(t)
	if changed := changedLines(a.restored, a.restorable(t)); changed != "" {
		t.Errorf("the rollback did not restore:\n%s", changed)
	}
	Eventually(t, time.Minute, "the API objects are kubeadm's", func(context.Context) error { // The controllers' taints can lag.
		if changed := changedLines(a.objects, a.apiObjects(t)); changed != "" {
			return fmt.Errorf("they differ:\n%s", changed)
		}
		return nil
	})
	a.Kubeadm.Shell(t, a.Kubeadm.Inventory.Hosts[0].Name, "kubeadm certs check-expiration && kubeadm upgrade plan $(kubeadm version --output=short)"+
		" --ignore-preflight-errors=CoreDNSUnsupportedPlugins,CoreDNSMigration") // The bundle's CoreDNS is newer than kubeadm knows.
	objects := a.Kubeadm.Kubectl(t, "get", "clusterrolebindings,configmaps,daemonsets,nodes", "--all-namespaces", "--output=yaml")
	if strings.Contains(objects, "clusterctl:") || strings.Contains(objects, "clusterctl/") {
		t.Error("the API still has role bindings, labels or annotations of clusterctl")
	}
	if a.State().Exists() {
		t.Errorf("%s still exists", a.StateDir())
	}
	a.VerifyAccess(t)
	a.VerifyPodsKept(t)
}
