package adoption

import (
	"slices"
	"strings"
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components/resource"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/storage/state"
)

func TestFinalizeFindsTheUsersOfDeletedFilesOnHosts(t *testing.T) {
	const certificate = "uses /etc/kubernetes/pki/apiserver.crt, which finalizing deletes"
	for name, tc := range map[string]struct{ file, text, want string }{
		"setting": {"/etc/hook.conf", "client-certificate: /etc/kubernetes/pki/apiserver.crt", "error: --hook of kube-apiserver, through /etc/hook.conf, " + certificate +
			"; while the adoption is open, point it at /etc/kubernetes/pki/apiserver.pem for both the certificate and the key"},
		"relative path":     {"/etc/hook.conf", "client-certificate: kubernetes/pki/apiserver.crt", "error: " + certificate},
		"linked directory":  {"/etc/hook.conf", "client-certificate: /etc/kubernetes/ssl/apiserver.crt", "error: uses /etc/kubernetes/ssl/apiserver.crt (linked with /etc/kubernetes/pki/apiserver.crt), which"},
		"linked file":       {"/etc/hook.conf", "->kubernetes/ssl/apiserver.crt", "error: uses /etc/hook.conf (linked with /etc/kubernetes/pki/apiserver.crt), which"},
		"drop-in":           {"/etc/systemd/system/kubelet.service.d/a.conf", "ConditionPathExists=/var/lib/kubelet/config.yaml", "error: config.yaml"},
		"registry":          {"/etc/containerd/certs.d/r/hosts.toml", `client = "/var/lib/kubelet/pki/kubelet.crt"`, "error: uses /var/lib/kubelet/pki,"},
		"unit":              {"/usr/lib/systemd/system/a.service", "ExecStart=/bin/a --cert=/etc/kubernetes/pki/apiserver.crt", "warning: a.service " + certificate},
		"variable":          {"/opt/job", "K=/etc/kubernetes\nPKI=$K/pki\ncurl --cert \"${PKI}\"/apiserver.crt", "warning: /etc/cron.d/job, through /opt/job, " + certificate},
		"working directory": {"/opt/job", "cd /var/lib/kubelet && cat config.yaml", "warning: config.yaml"},
		"directory":         {"/opt/job", "tar c /etc/kubernetes/ssl", "warning: uses a directory from which finalizing deletes /etc/kubernetes/ssl/apiserver.crt"},
		"comment":           {"/opt/job", "# /etc/kubernetes/pki/apiserver.crt", ""},
		"URL":               {"/etc/hook.conf", "server: https://a.test/etc/kubernetes/pki/apiserver.crt", ""},
		"kubeadm's unit":    {"/usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf", "ExecStart=kubelet --config=/var/lib/kubelet/config.yaml", ""},
	} {
		t.Run(name, func(t *testing.T) {
			in := adoptionStep(t, cluster.Finalize, map[string]string{tc.file: tc.text, "/etc/kubernetes/pki": "->ssl", "/etc/kubernetes/ssl/apiserver.crt": "x",
				"/var/lib/kubelet/config.yaml": "x", "/var/lib/kubelet/pki/kubelet.crt": "x", "/etc/cron.d/job": "*/5 * * * * root /opt/job"})
			in.Cluster.Spec.Spec.Kubernetes.APIServerArgs = map[string]string{"hook": "/etc/hook.conf"}
			requireResults(t, fileUsers, in, slices.Collect(strings.Lines(tc.want))...)
		})
	}
}

func TestAdoptionSaysWhichUsersWillBlockFinalizing(t *testing.T) {
	const certificate = "/etc/kubernetes/pki/apiserver.crt"
	in := adoptionStep(t, cluster.Convert, map[string]string{certificate: "x", "/etc/cron.d/job": "@daily root cat " + certificate})
	in.Cluster.Spec.Spec.Kubernetes.APIServerArgs = map[string]string{"hook": certificate}
	requireResults(t, fileUsers, in, `warning: which finalizing deletes; this will block "adopt --finalize"; while the adoption is open`,
		"warning: /etc/cron.d/job uses "+certificate+", which finalizing deletes; while the adoption is open")
}

func TestAdoptionNamesTheWorkloadsThatMountChangedFiles(t *testing.T) {
	mounting := func(dir string, args ...string) corev1.PodSpec {
		return corev1.PodSpec{NodeName: "cp-1", Containers: []corev1.Container{{Args: args, VolumeMounts: []corev1.VolumeMount{{MountPath: "/host"}}}},
			Volumes: []corev1.Volume{{VolumeSource: corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: dir}}}}}
	}
	job := &batchv1.CronJob{ObjectMeta: metav1.ObjectMeta{Namespace: "ops", Name: "backup"}}
	job.Spec.JobTemplate.Spec.Template.Spec = mounting("/etc/kubernetes/pki/etcd")
	mirror := metav1.ObjectMeta{Name: "etcd-cp-1", Annotations: map[string]string{corev1.MirrorPodAnnotationKey: "1"}}
	in := adoptionStep(t, cluster.Convert, map[string]string{"/etc/kubernetes/pki/etcd/peer.key": "x", "/var/lib/kubelet/config.yaml": "x"}, job,
		&corev1.Pod{ObjectMeta: mirror, Spec: mounting("/etc/kubernetes/pki/etcd")},
		&corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "csi"}, Spec: mounting("/var/lib/kubelet")},
		&corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "second"}, Spec: mounting("/", "--kubeconfig=/host/etc/kubernetes/scheduler.conf")})
	in.Planned = phasetest.PlanWithFact(resource.Fact{Exists: true}, resource.File{Host: "cp-1", Path: "/etc/kubernetes/scheduler.conf"})
	requireResults(t, fileUsers, in, "warning: second uses /etc/kubernetes/scheduler.conf, which the adoption replaces",
		"warning: CronJob ops/backup uses a directory from which finalizing deletes /etc/kubernetes/pki/etcd/peer.key; point it at a file that stays; docs/guides/kubeadm.md lists clusterctl's files")
}

func TestRollbackFindsTheUsersOfTheNewCertificates(t *testing.T) {
	const certificate = "/etc/kubernetes/pki/apiserver.pem"
	in := adoptionStep(t, cluster.RollBack, map[string]string{certificate: "x", "/etc/hook.conf": "client-key: " + certificate})
	in.Observed.Reports["cp-1"] = observe.Report{Recorded: []string{certificate}}
	in.Cluster.Adoption.Hosts = map[string]state.AdoptedHost{"cp-1": {Files: []string{"/etc/hook.conf"}}}
	requireResults(t, fileUsers, in, "error: through /etc/hook.conf, uses "+certificate+", which the rollback deletes")
}
