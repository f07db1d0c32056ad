package check

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"

	"clusterctl/components/resource"
	"clusterctl/e2e/hosttest"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// hostWithFiles runs scripts in a directory that stands for the root. A text that starts with -> is a relative link.
func hostWithFiles(t *testing.T, name string, files map[string]string) host.Host {
	t.Helper()
	root := t.TempDir()
	for file, text := range files {
		err := os.MkdirAll(filepath.Dir(root+file), 0o755)
		if target, link := strings.CutPrefix(text, "->"); link {
			err = errors.Join(err, os.Symlink(target, root+file))
		} else {
			err = errors.Join(err, os.WriteFile(root+file, []byte(text), 0o755))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	absolute := regexp.MustCompile(`(?m)(^|[ =])/`)
	h := hosttest.NewFake(name)
	h.Handle(func(ctx context.Context, c host.Cmd) (host.Result, error) {
		cmd := exec.CommandContext(ctx, "sh")
		for _, arg := range c.Args[1:] {
			cmd.Args = append(cmd.Args, absolute.ReplaceAllString(arg, "${1}"+root+"/"))
		}
		if c.Stdin != nil {
			paths, _ := io.ReadAll(c.Stdin)
			cmd.Stdin = strings.NewReader(absolute.ReplaceAllString(string(paths), "${1}"+root+"/"))
		}
		out, err := cmd.Output()
		if out = bytes.ReplaceAll(out, []byte(root), nil); c.Stdout != nil {
			_, _ = c.Stdout.Write(out)
		}
		return host.Result{Stdout: out}, err
	}, "sh")
	return h
}

// adoptionStep is the input of a run on a cluster in which only cp-1 has files.
func adoptionStep(t *testing.T, step cluster.AdoptionStep, files map[string]string, objects ...runtime.Object) Input {
	t.Helper()
	in := adoptedCluster(t)
	c := in.Cluster
	c.AdoptionStep, c.Running = step, cluster.Versions{"cp-1": {"kubelet": phasetest.OldVersion}}
	c.Hosts = map[string]cluster.HostStatus{"cp-1": {Condition: cluster.Healthy}, "worker-1": {Condition: cluster.Healthy}}
	hosts := map[string]host.Host{"cp-1": hostWithFiles(t, "cp-1", files), "worker-1": hostWithFiles(t, "worker-1", nil)}
	in.Hosts = host.NewPool(c.Inventory, func(h inventory.Host) host.Host { return hosts[h.Name] })
	in.Kube = &kube.Client{Interface: fake.NewClientset(objects...)}
	in.Observed.Reports = map[string]observe.Report{"cp-1": {Host: "cp-1"}}
	return in
}

// planWithFact plans resources that all have the same fact.
func planWithFact(fact resource.Fact, want ...resource.Resource) []engine.Planned {
	var steps []plan.Step
	for _, r := range want {
		steps = append(steps, plan.Diff([]resource.Resource{r}, resource.Facts{r.Key(): fact})...)
	}
	return []engine.Planned{{Waves: []engine.PlannedWave{{Batches: []plan.Batch{{Hosts: []string{""}, Steps: map[string][]plan.Step{"": steps}}}}}}}
}

// requireResults expects one finding for each text, which starts with its severity.
func requireResults(t *testing.T, check Func, in Input, want ...string) {
	t.Helper()
	found, err := check(t.Context(), in)
	if err != nil || len(found) != len(want) {
		t.Fatalf("got %v, error %v, want %q", found, err, want)
	}
	for i, f := range found {
		if severity, text, _ := strings.Cut(want[i], ": "); string(f.Severity) != severity || !strings.Contains(f.Text(), text) {
			t.Errorf("got %s: %s, want %s", f.Severity, f.Text(), want[i])
		}
	}
}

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
	in.Planned = planWithFact(resource.Fact{Exists: true}, resource.File{Host: "cp-1", Path: "/etc/kubernetes/scheduler.conf"})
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

func TestSpecFilesThatNewHostsLackAreNamed(t *testing.T) {
	for step, lack := range map[cluster.AdoptionStep]string{cluster.Convert: "new hosts will not have", 0: "this host does not have"} {
		in := adoptionStep(t, step, map[string]string{"/etc/provider.yaml": "ca: /etc/site.crt", "/etc/site.crt": "x", "/etc/managed": "x"})
		in.Cluster.Spec.Spec.Kubernetes.KubeletArgs = map[string]string{"provider": "/etc/provider.yaml", "other": "/etc/managed", "kubelet-cgroups": "/system.slice"}
		in.Cluster.Spec.Spec.Host.Files = []spec.HostFile{{Path: "/etc/managed"}}
		requireResults(t, specFiles, in, "warning: --provider of kubelet refers to /etc/provider.yaml, /etc/site.crt, which "+lack+
			"; install the files with spec.host.files or spec.host.packages, or copy them to each host before you add it")
	}
}
