package check

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"clusterctl/phases/access"
	"clusterctl/phases/cluster"
	"clusterctl/phases/engine"
	"clusterctl/phases/etcdapi"
	"clusterctl/phases/finding"
	"clusterctl/phases/kube"
	"clusterctl/phases/phasetest"
	"clusterctl/phases/state"
)

// adoptedCluster is the input of "up" on a converted cluster with one control-plane host and one worker.
func adoptedCluster(t *testing.T) Input {
	t.Helper()
	c := phasetest.ClusterOf(t, phasetest.SSHSpec(phasetest.OldVersion, 1, 1, ""), phasetest.NewSecrets(t))
	c.Before.Hosts = slices.Clone(c.Inventory.Hosts)
	c.Adoption = &state.Adoption{Stage: state.Converted, Expires: time.Now().Add(time.Hour), Settings: cluster.AdoptionSettings(c.Spec)}
	c.Etcd.Members = etcdapi.Members{{Name: "cp-1", Voter: true, Alive: true, PeerURL: cluster.PeerURL(c.Inventory.Hosts[0])}}
	return Input{Env: &engine.Env{Clients: &access.Clients{Cluster: c}}, Operation: Up}
}

// requireOnly expects one finding with the text, or none if the text is empty.
func requireOnly(t *testing.T, found []finding.Finding, text string) {
	t.Helper()
	if text == "" && len(found) > 0 || text != "" && (len(found) != 1 || !strings.Contains(found[0].Text(), text)) {
		t.Errorf("got %v, want %q", found, text)
	}
}

func TestOpenAdoptionRefusesWhatPreventsARollback(t *testing.T) {
	at := func(stage state.AdoptionStage, step cluster.AdoptionStep) func(*Input) {
		return func(in *Input) { in.Cluster.Adoption.Stage, in.Cluster.AdoptionStep = stage, step }
	}
	withoutWorker := func(step cluster.AdoptionStep) func(*Input) {
		return func(in *Input) {
			in.Cluster.Inventory.Hosts, in.Cluster.AdoptionStep = in.Cluster.Inventory.Hosts[:1], step
		}
	}
	expired := func(stage state.AdoptionStage) func(*Input) {
		return func(in *Input) {
			at(stage, cluster.RollBack)(in)
			in.Cluster.Adoption.Expires = time.Date(2020, 1, 2, 0, 0, 0, 0, time.UTC)
		}
	}
	for name, tc := range map[string]struct {
		change func(*Input)
		want   string
	}{
		"up":                             {at(state.Converted, 0), ""},
		"resume":                         {at(state.Converting, cluster.Convert), ""},
		"up while converting":            {at(state.Converting, 0), "only partly converted from kubeadm; to resume the adoption: clusterctl adopt spec.yaml; to return to kubeadm: clusterctl adopt spec.yaml --rollback"},
		"up while rolling back":          {at(state.RollingBack, 0), "; to finish the rollback: clusterctl adopt spec.yaml --rollback"},
		"rotation":                       {func(in *Input) { in.Operation = Rotate }, "; to make the adoption permanent: clusterctl adopt spec.yaml --finalize; to return to kubeadm: "},
		"replacement":                    {func(in *Input) { in.Cluster.Replace.Host = "worker-1" }, "hosts cannot be added, removed, replaced"},
		"removal":                        {withoutWorker(0), "hosts cannot be added, removed, replaced"},
		"rollback without a dead worker": {withoutWorker(cluster.RollBack), ""},
		"upgrade": {func(in *Input) { in.Cluster.Spec.Spec.Kubernetes.Version = phasetest.NewVersion },
			"spec.kubernetes.version cannot change from v1.36.8 to v1.37.3 while the adoption is open; revert the change until the adoption is closed; "},
		"late rollback":         {expired(state.Converted), "expired on 2020-01-02; keep the cluster with clusterctl: clusterctl adopt spec.yaml --finalize"},
		"late resumed rollback": {expired(state.RollingBack), ""},
	} {
		t.Run(name, func(t *testing.T) {
			in := adoptedCluster(t)
			tc.change(&in)
			requireOnly(t, openAdoption(t.Context(), in), tc.want)
		})
	}
}

func TestAdoptionNeedsAHealthyCluster(t *testing.T) {
	for want, change := range map[string]func(*Input){
		"": func(*Input) {},
		"unhealthy: connection refused; repair the cluster, then run the same command again": func(in *Input) { in.Observed.APIError = errors.New("connection refused") },
		"cp-1 has no healthy voting etcd member":                                             func(in *Input) { in.Cluster.Etcd.Members[0].Alive = false },
		"is not a control-plane node": func(in *Input) {
			in.Cluster.Etcd.Members = append(in.Cluster.Etcd.Members, etcdapi.Entry{Name: "old", Voter: true})
		},
		"node worker-1 is not Ready": func(in *Input) {
			in.Observed.Nodes = &corev1.NodeList{Items: []corev1.Node{{ObjectMeta: metav1.ObjectMeta{Name: "worker-1"}}}}
		},
	} {
		in := adoptedCluster(t)
		change(&in)
		requireOnly(t, adoptionHealth(t.Context(), in), want)
	}
}

func TestFinalizeWarnsAboutJobsThatUseKubeadmCertificates(t *testing.T) {
	mounting := func(path string) corev1.PodSpec {
		return corev1.PodSpec{Volumes: []corev1.Volume{{VolumeSource: corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: path}}}}}
	}
	job := &batchv1.CronJob{ObjectMeta: metav1.ObjectMeta{Namespace: "ops", Name: "backup"}}
	job.Spec.JobTemplate.Spec.Template.Spec = mounting("/etc/kubernetes/pki/etcd")
	mirror := metav1.ObjectMeta{Name: "etcd-cp-1", Labels: map[string]string{"tier": "control-plane"}, Annotations: map[string]string{corev1.MirrorPodAnnotationKey: "1"}}
	in := adoptedCluster(t)
	in.Kube = &kube.Client{Interface: fake.NewClientset(job, &corev1.Pod{ObjectMeta: mirror, Spec: mounting("/etc/kubernetes/pki/etcd")},
		&corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "logs"}, Spec: mounting("/var/log")})}
	requireOnly(t, kubeadmMounts(t.Context(), in),
		"CronJob ops/backup mounts /etc/kubernetes/pki, from which kubeadm's certificates will be deleted; point it at clusterctl's certificates, which docs/guides/kubeadm.md lists")
}
