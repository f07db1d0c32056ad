package kubeadm

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"

	"clusterctl/provision/inventory"
)

// Edit is a change that administrators make to a kubeadm cluster over the years, and what an adoption must do with it.
type Edit struct {
	Name string

	Config        string // merged into the ClusterConfiguration
	ControlPlanes string // a script for the control-plane hosts, before kubeadm runs
	Before        string // a script for all nodes, before kubeadm runs
	Nodes         string // a script for all nodes, after kubeadm has run
	Kubectl       []string
	Objects       string // a script for the first host, in which kubectl works, after the add-ons are installed
	NeedsWorker   bool

	Named    string // a part of the output of "spec import" and "adopt"
	Carried  string // a part of the imported spec
	Probe    string // a script whose output on the first host never changes
	Restored string // a script whose output on the first host is the same again after a rollback

	Import, Finalize Obstacle
	NewHost          Obstacle // reported by the plan that adds a worker
}

// Obstacle is a part of a command's output, and the script with which an administrator responds on each node.
type Obstacle struct{ Says, Fix string }

func kubeletFlags(flags string) string {
	return "sed -i 's|^KUBELET_EXTRA_ARGS=|&" + flags + " |' /etc/default/kubelet"
}

// KubeletDir is the data directory of the edit "kubelet directory". A host's root file system cannot hold one.
const KubeletDir = "/var/lib/containerd/kubelet"

// staticPod returns an edit that starts a pod, whose manifest names its host, on the hosts where a condition holds.
func staticPod(name, extension, condition string) Edit {
	return Edit{Name: "static pod " + name, Carried: "name: " + name, Probe: "cat /etc/kubernetes/*/" + name + ".y*ml | sort -u",
		Nodes: fmt.Sprintf(`! %s || cat >/etc/kubernetes/manifests/%[2]s%[3]s <<END
apiVersion: v1
kind: Pod
metadata: {name: %[2]s, namespace: kube-system, labels: {static: "true"}}
spec: {hostNetwork: true, containers: [{name: %[2]s, image: "%[4]s", imagePullPolicy: Never, env: [{name: HOST, value: "$(cat /proc/sys/kernel/hostname)"}]}]}
END`, condition, name, extension, kubeadmPause)}
}

// LivedIn returns at least 20 edits, which the seed selects. The seed 0 selects all of them.
func LivedIn(seed uint64) []Edit {
	const least = 20
	all := slices.Concat(controlPlaneEdits(), nodeEdits(), fileUserEdits(), ownershipEdits(), layoutEdits())
	if seed == 0 {
		return all
	}
	random := rand.New(rand.NewPCG(seed, 0))
	random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all[:least+random.IntN(len(all)-least)]
}

func controlPlaneEdits() []Edit {
	return []Edit{
		{Name: "audit log", Carried: `audit-log-maxage: "366"`, Named: "readable only by root", Probe: "ls /var/log/kubernetes/audit-*",
			ControlPlanes: `mkdir -p /etc/kubernetes/audit /var/log/kubernetes; chmod 755 /var/log/kubernetes
printf 'apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{level: Metadata, verbs: [create]}]\n' >/etc/kubernetes/audit/policy.yaml
for days in 40 200; do echo old >"/var/log/kubernetes/audit-$(date -d "$days days ago" +%F)T00-00-00.000.log"; done`,
			Config: `apiServer:
  extraArgs: [{name: audit-log-path, value: /var/log/kubernetes/audit.log}, {name: audit-policy-file, value: /etc/kubernetes/audit/policy.yaml}]
  extraVolumes: [{name: audit, hostPath: /etc/kubernetes/audit, mountPath: /etc/kubernetes/audit}, {name: log, hostPath: /var/log/kubernetes, mountPath: /var/log/kubernetes}]`},
		{Name: "scheduler metrics", Named: "--listen-metrics-urls", Config: "scheduler: {extraArgs: [{name: bind-address, value: 0.0.0.0}]}"},
		{Name: "etcd name", Named: "etcd.corp.test", Config: "etcd: {local: {serverCertSANs: [etcd.corp.test]}}"},
		{Name: "etcd quota", Carried: "quota: 3Gi", Config: "etcd: {local: {extraArgs: [{name: quota-backend-bytes, value: '3221225472'}]}}"},
		{Name: "etcd directory", ControlPlanes: "mkdir -p /data/etcd; mount --bind /var/lib/etcd /data/etcd", Config: "etcd: {local: {dataDir: /data/etcd}}"},
		{Name: "API name", Carried: "k8s.corp.test", Config: "apiServer: {certSANs: [k8s.corp.test]}"},
		{Name: "repeated flag", Carried: "event-ttl: 3h", Config: "apiServer: {extraArgs: [{name: event-ttl, value: 2h}, {name: event-ttl, value: 3h}]}"},
		{Name: "node ports", Carried: "20000-32767", Config: "apiServer: {extraArgs: [{name: service-node-port-range, value: 20000-32767}]}"},
		{Name: "API server variable", Named: "GOMEMLIMIT", Config: "apiServer: {extraEnvs: [{name: GOMEMLIMIT, value: 4GiB}]}"},
		{Name: "pod collection", Carried: `terminated-pod-gc-threshold: "100"`, Config: "controllerManager: {extraArgs: [{name: terminated-pod-gc-threshold, value: '100'}]}"},
		{Name: "signing duration", Named: "--cluster-signing-duration", Config: "controllerManager: {extraArgs: [{name: cluster-signing-duration, value: 17520h}]}"},
		{Name: "own snapshot", Probe: "stat -c '%n %U %s' /var/lib/etcd/backups/before-upgrade.db",
			Nodes: "[ ! -d /var/lib/etcd/member ] || { cd /var/lib/etcd; mkdir backups; echo data >backups/before-upgrade.db; chown -R nobody backups; }"},
		{Name: "key directory mode", Nodes: "chmod 750 /etc/kubernetes/pki"},
	}
}

func nodeEdits() []Edit {
	const cri, config, unit = `plugins."io.containerd.grpc.v1.cri"`, "/etc/containerd/config.toml", "/usr/lib/systemd/system/containerd.service"
	variable := func(unit string) string {
		return `tr '\0' '\n' </proc/$(systemctl show --property MainPID --value ` + unit + `)/environ | grep ^SITE=`
	}
	return []Edit{
		{Name: "worker role", Carried: "node-role.kubernetes.io/worker: worker", Kubectl: []string{"label", "nodes", "--all", "node-role.kubernetes.io/worker=worker"}},
		{Name: "control-plane role", Carried: `node-role.kubernetes.io/control-plane: "true"`,
			Kubectl: []string{"label", "nodes", "--selector=node-role.kubernetes.io/control-plane", "--overwrite", "node-role.kubernetes.io/control-plane=true"}},
		{Name: "taint", Named: "dedicated:PreferNoSchedule", Kubectl: []string{"taint", "nodes", "--all", "dedicated=ops:PreferNoSchedule"}},
		{Name: "kubelet flag twice", Carried: "maxPods: 150", Nodes: kubeletFlags("--max-pods=90 --max-pods=150")},
		{Name: "kubelet drop-in", Carried: "containerLogMaxFiles: 9", Nodes: kubeletFlags("--config-dir=/etc/kubelet.d") + `; mkdir /etc/kubelet.d
printf 'apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\ncontainerLogMaxFiles: 9\n' >/etc/kubelet.d/10-logs.conf`},
		{Name: "kubelet directory", Carried: "kubeletDir: " + KubeletDir, Before: kubeletFlags("--root-dir=" + KubeletDir),
			Probe: "grep -zx -- --root-dir=" + KubeletDir + " /proc/$(systemctl show --property MainPID --value kubelet)/cmdline; test ! -e /var/lib/kubelet/pods"},
		{Name: "resolver", Carried: "resolvConf: /etc/pods.conf", Named: "/etc/pods.conf", NewHost: Obstacle{"/etc/pods.conf", "cp /etc/resolv.conf /etc/pods.conf"},
			Nodes: "cp /etc/resolv.conf /etc/pods.conf; " + kubeletFlags("--resolv-conf=/etc/pods.conf")},
		{Name: "read-only port", Named: "readOnlyPort", Nodes: "echo 'readOnlyPort: 10255' >>/var/lib/kubelet/config.yaml"},
		{Name: "kubelet variable", Probe: variable("kubelet"), Nodes: `echo 'SITE="room 1"' >>/etc/default/kubelet`},
		{Name: "containerd variable", Probe: variable("containerd"), Nodes: `sed -i 's/^\[Service\]/&\nEnvironment="SITE=room 2"/' ` + unit},
		{Name: "containerd unit", Named: "Service.TimeoutStopSec", Nodes: `sed -i 's/^\[Service\]/&\nTimeoutStopSec=45/' ` + unit},
		{Name: "runtime", Carried: "containerd.toml", Probe: "$(readlink /proc/$(systemctl show --property MainPID --value containerd)/exe) config dump 2>/dev/null | grep -c 'runtimes.other]'",
			Nodes: `printf '[` + cri + `.containerd.runtimes.other]\nruntime_type = "io.containerd.runc.v2"\n' >>` + config},
		{Name: "registry", Named: "registry.test", Probe: "cat /etc/containerd/certs.d/registry.test/hosts.toml",
			Nodes: `printf '[` + cri + `.registry]\nconfig_path = "/etc/containerd/certs.d"\n' >>` + config + `; mkdir -p /etc/containerd/certs.d/registry.test
echo 'server = "http://127.0.0.1:5000"' >/etc/containerd/certs.d/registry.test/hosts.toml`},
		staticPod("agent", ".yml", `test -z "$(grep pod-manifest-path /etc/default/kubelet)"`),
		staticPod("kube-vip", ".yaml", "test -d /var/lib/etcd/member"),
		{Name: "own etcdctl", Named: "/usr/local/bin/etcdctl", Probe: "cat /var/lib/clusterctl/foreign/usr/local/bin/etcdctl 2>/dev/null || head -c 99 /usr/local/bin/etcdctl",
			Nodes: "echo 'exit 0' >/usr/local/bin/etcdctl; chmod 750 /usr/local/bin/etcdctl"},
		{Name: "own notes", Probe: "cat /etc/kubernetes/NOTES /var/lib/kubelet/config.json", Nodes: "echo notes >/etc/kubernetes/NOTES; echo '{}' >/var/lib/kubelet/config.json"},
	}
}

// prepareEdits runs the scripts that precede kubeadm.
func (c *Cluster) prepareEdits(ctx context.Context) error {
	if err := c.runEdits(ctx, c.Nodes(), func(e Edit) string { return e.Before }); err != nil {
		return err
	}
	return c.runEdits(ctx, c.Inventory.ControlPlanes(), func(e Edit) string { return e.ControlPlanes })
}

// applyEdits changes the running cluster, and restarts the services that read the changed files.
func (c *Cluster) applyEdits(ctx context.Context) error {
	if len(c.options.Edits) == 0 {
		return nil
	}
	for _, e := range c.options.Edits {
		if e.Kubectl == nil {
			continue
		}
		if _, err := c.Kubectl(ctx, e.Kubectl...); err != nil {
			return fmt.Errorf("edit %q: %w", e.Name, err)
		}
	}
	if err := c.runEdits(ctx, c.Nodes(), func(e Edit) string { return e.Nodes }); err != nil {
		return err
	}
	for _, h := range c.Nodes() {
		if _, err := c.Shell(ctx, h.Name, "systemctl daemon-reload; systemctl restart containerd; systemctl restart kubelet"); err != nil {
			return err
		}
	}
	return nil
}

const asAdmin = "export KUBECONFIG=/etc/kubernetes/admin.conf\n"

func (c *Cluster) createEditObjects(ctx context.Context) error {
	return c.runEdits(ctx, c.Inventory.Hosts[:1], func(e Edit) string { return e.Objects })
}

// Fix responds to one obstacle of each edit.
func (c *Cluster) Fix(ctx context.Context, hosts []inventory.Host, obstacle func(Edit) Obstacle) error {
	return c.runEdits(ctx, hosts, func(e Edit) string { return obstacle(e).Fix })
}

func (c *Cluster) runEdits(ctx context.Context, hosts []inventory.Host, script func(Edit) string) error {
	for _, e := range c.options.Edits {
		for _, h := range hosts {
			if script(e) == "" {
				continue
			}
			if _, err := c.Shell(ctx, h.Name, asAdmin+script(e)); err != nil {
				return fmt.Errorf("edit %q: %w", e.Name, err)
			}
		}
	}
	return nil
}
