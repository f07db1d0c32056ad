package kubeadm

import (
	"bytes"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"clusterctl/components"
	"clusterctl/components/kubernetes"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/static"
)

// etcdDataIn moves the hostPath of etcd's data, as a restore does.
func etcdDataIn(dir string) change {
	return all(manifests("cp", etcd, func(p *corev1.Pod) { p.Spec.Volumes[1].HostPath.Path = dir }), hostFile("cp", "inode "+dir, "1:2"))
}

// containerd2 gives w1 the configuration version of containerd 2.
func containerd2(c *Cluster) {
	onHosts("w1", func(m *Machine) {
		for _, item := range []string{"containerd", "containerd-defaults"} {
			m.Files[item] = bytes.Replace(m.Files[item], []byte("version = 2"), []byte("version = 3"), 1)
		}
	})(c)
}

func requireAdoptable(t *testing.T, r Result) {
	t.Helper()
	if err := finding.Verdict(ownFindings(r)); err != nil {
		t.Fatal(err)
	}
}

func TestImportRemediesKeepData(t *testing.T) {
	const link = "save an etcd snapshot, then link the directory on the host, while etcd keeps running: "
	for _, tc := range []findingCase{
		{withFlags(etcd, "name=etcd1"), "is named etcd1", "save an etcd snapshot, then set --name=cp1 in /etc/kubernetes/manifests/etcd.yaml; the member keeps its ID and data"},
		{etcdDataIn("/data/etcd"), "keeps its data in /data/etcd", link + "ln -sT /data/etcd /var/lib/etcd"},
		{all(etcdDataIn("/var/lib/etcd-from-backup"), hostFile("cp", "inode /var/lib/etcd", "1:3")), "keeps its data in /var/lib/etcd-from-backup",
			link + `sh -c "mv -T /var/lib/etcd /var/lib/etcd.unused && ln -sT /var/lib/etcd-from-backup /var/lib/etcd"`},
		{withFlags(etcd, "data-dir=/var/lib/etcd/restored"), "keeps its data in /var/lib/etcd/restored",
			`save an etcd snapshot, stop the etcd pod, move its directory "member" into /var/lib/etcd, and set --data-dir=/var/lib/etcd`},
		{withFlags(etcd, "data-dir=/tmp/etcd"), "not keep its data in a hostPath", "save an etcd snapshot, restore it into a hostPath volume at /var/lib/etcd, and set --data-dir to that directory"},
		{withFlags(etcd, "wal-dir=/wal"), "--wal-dir", "save an etcd snapshot, stop the etcd pod, move the directory to /var/lib/etcd/member/wal, and remove the flag from "},
		{withFlags(apiServer, "etcd-prefix=/prod"), "--etcd-prefix", "keep the flag, because the API server finds its data through it; create a new cluster and migrate the workloads to it"},
		{hostFile("cp2", "prunable", "/var/lib/etcd/backups/etcd-20240101T000000Z.db\n"), "etcd-20240101T000000Z.db", "move these files to another directory"},
		{hostFile("cp2", "prunable", "/var/log/kubernetes/audit-2024-01-01T00-00-00.000.log\n"), "would delete files in /var/log/kubernetes", ""},
	} {
		requireFinding(t, translate(t, tc.change).Findings, finding.SeverityError, tc)
	}
}

func TestImportAcceptsLinkedEtcdData(t *testing.T) {
	requireAdoptable(t, translate(t, etcdDataIn("/data/etcd"), hostFile("cp", "inode /var/lib/etcd", "1:2")))
}

func TestImportKeepsAuditRetention(t *testing.T) {
	audited := all(withFlags(apiServer, "audit-log-path="+auditLog), hostFile("cp", "prunable", "/var/log/kubernetes/audit-2024-01-01T00-00-00.000.log\n"),
		manifests("cp", apiServer, func(p *corev1.Pod) { mount(p, "/var/log/kubernetes", "/var/log/kubernetes") }))
	for want, change := range map[string]change{
		"366 100": audited,
		"7 100":   all(audited, withFlags(apiServer, "audit-log-maxage=7")),
		"0 0":     all(audited, withVersion("v1.35.12")),
		" ":       all(),
	} {
		r := translate(t, change)
		requireAdoptable(t, r)
		if args := r.spec.Spec.Kubernetes.APIServerArgs; args["audit-log-maxage"]+" "+args["audit-log-maxbackup"] != want {
			t.Errorf("the API server's flags are %v, want the retention %q", args, want)
		}
	}
}

func TestImportKeepsValuesOfRoleLabels(t *testing.T) {
	want := map[string]map[string]string{"cp1": {controlPlaneRole: "true"}, "cp2": {controlPlaneRole: ""}, "w1": {WorkerRole: "worker"}, "w2": {WorkerRole: ""}}
	r := translate(t, onHosts("", func(m *Machine) { m.Node.Labels = want[m.Node.Name] }))
	for _, h := range must(static.New().Inventory(t.Context(), r.spec)).Hosts {
		labels := kubernetes.NodeLabels(components.Node{Spec: r.spec, Host: h})
		for key, value := range want[h.Name] {
			if got, ok := labels[key]; !ok || got != value {
				t.Errorf("%s gets the labels %v, want %s=%s", h.Name, labels, key, value)
			}
		}
	}
}

func TestImportJudgesTheEffectiveCgroupDriver(t *testing.T) {
	const migrate = "migrate the kubelet and containerd to the systemd cgroup driver first"
	runtimeOnCgroupfs := onHosts("w1", func(m *Machine) {
		m.Files["containerd"] = bytes.Replace(m.Files["containerd"], []byte("SystemdCgroup = true"), []byte("SystemdCgroup = false"), 1)
	})
	kubeletOnCgroupfs, cgroupV1 := withKubelet("w1", "{cgroupDriver: cgroupfs}"), hostFile("w1", "present", "")
	for _, tc := range []findingCase{
		{kubeletOnCgroupfs, "cgroupfs driver on cgroup v2", migrate},
		{all(containerd2, runtimeOnCgroupfs), "cgroupfs driver on cgroup v2", migrate},
		{all(containerd2, hostFile("w1", "pod-cgroups", "cgroupfs\n")), "cgroupfs driver on cgroup v2", migrate},
		{all(containerd2, cgroupV1, kubeletOnCgroupfs), "systemd driver on cgroup v1", "boot the host with cgroup v2 first"},
	} {
		requireFinding(t, translate(t, tc.change).Findings, finding.SeverityError, tc)
	}
	requireAdoptable(t, translate(t, containerd2, kubeletOnCgroupfs))
	requireAdoptable(t, translate(t, containerd2, cgroupV1, runtimeOnCgroupfs))
}
