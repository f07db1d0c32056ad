package check

import (
	"fmt"
	"strings"
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"

	"clusterctl/components/resource"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

func podOnWorker(apiVersion, kind, name string) *corev1.Pod {
	return &corev1.Pod{Spec: corev1.PodSpec{NodeName: "worker-1"},
		Status: corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}},
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name, Labels: map[string]string{"app": name},
			OwnerReferences: []metav1.OwnerReference{{APIVersion: apiVersion, Kind: kind, Name: name, Controller: new(true)}}}}
}

func planOfSteps(want ...resource.Resource) []engine.Planned {
	var wave engine.PlannedWave
	for _, r := range want {
		host := r.Key().Host
		wave.Batches = append(wave.Batches, plan.Batch{Hosts: []string{host}, Steps: map[string][]plan.Step{host: {{Key: r.Key(), Verb: plan.Update, Want: r}}}})
	}
	return []engine.Planned{{Waves: []engine.PlannedWave{wave}}}
}

// twoWorkers returns the input for a plan that changes nodes in a cluster of worker-1 and worker-2.
func twoWorkers(t *testing.T, want []resource.Node, objects ...runtime.Object) Input {
	api, nodes := fake.NewClientset(objects...), &corev1.NodeList{}
	c := &cluster.Model{Desired: cluster.Desired{Spec: &spec.Cluster{}}}
	c.Spec.Spec.ControlPlane.Schedulable = new(false)
	for _, name := range []string{"worker-1", "worker-2"} {
		c.Inventory.Hosts = append(c.Inventory.Hosts, inventory.Host{Name: name, Role: inventory.Worker})
		nodes.Items = append(nodes.Items, corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{corev1.LabelHostname: name}}})
	}
	displaced, err := kube.Displacements(t.Context(), api, nodes.Items, want)
	if err != nil {
		t.Fatal(err)
	}
	var steps []resource.Resource
	for _, n := range want {
		steps = append(steps, n)
	}
	return Input{Env: &engine.Env{Clients: &access.Clients{Cluster: c, Kube: &kube.Client{Interface: api}}}, Operation: Up, State: &state.Dir{},
		Observed: cluster.Snapshot{Nodes: nodes, Displaced: displaced}, Planned: planOfSteps(steps...)}
}

func dedicatedNode(name string) resource.Node {
	return resource.Node{Host: name, Taints: []corev1.Taint{{Key: "dedicated", Effect: corev1.TaintEffectNoExecute}}}
}

func TestTaintsThatStrandPodsAreRefused(t *testing.T) {
	db := podOnWorker("apps/v1", "StatefulSet", "db")
	local := db.DeepCopy()
	local.Spec.Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}}}}
	claim := &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "data"}, Spec: corev1.PersistentVolumeClaimSpec{VolumeName: "disk"}}
	volume := &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: "disk"}, Spec: corev1.PersistentVolumeSpec{NodeAffinity: &corev1.VolumeNodeAffinity{
		Required: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{MatchExpressions: []corev1.NodeSelectorRequirement{
			{Key: corev1.LabelHostname, Operator: corev1.NodeSelectorOpIn, Values: []string{"worker-1"}}}}}}}}}
	pool := []resource.Node{dedicatedNode("worker-1"), dedicatedNode("worker-2")}
	for name, tt := range map[string]struct {
		pod   *corev1.Pod
		nodes []resource.Node
		skip  []string
		want  finding.Severity
	}{
		"another node":      {pod: db, nodes: pool[:1]},
		"a new node":        {pod: db, nodes: append(pool, resource.Node{Host: "worker-3"})},
		"the whole pool":    {pod: db, nodes: pool, want: finding.SeverityError},
		"a local volume":    {pod: local, nodes: pool[:1], want: finding.SeverityError},
		"a skipped wait":    {pod: db, nodes: pool, skip: []string{spec.WorkloadsCheck}, want: finding.SeverityWarning},
		"a DaemonSet's pod": {pod: podOnWorker("apps/v1", "DaemonSet", "db"), nodes: pool},
	} {
		in := twoWorkers(t, tt.nodes, tt.pod, claim, volume)
		in.Cluster.Spec.SkipFlags = tt.skip
		found := strandedPods(t.Context(), in)
		if (len(found) > 0) != (tt.want != "") {
			t.Fatalf("%s: findings %v", name, found)
		}
		for _, f := range found {
			if f.Severity != tt.want || !strings.HasSuffix(f.Message, ": StatefulSet shop/db") || strings.Contains(f.Remedy.String(), "--skip-check workloads") != (tt.want == finding.SeverityError) {
				t.Errorf("%s: finding %+v", name, f)
			}
		}
	}
}

func TestStrandedPodStopsNoEmergency(t *testing.T) {
	in := twoWorkers(t, []resource.Node{dedicatedNode("worker-1"), dedicatedNode("worker-2")}, podOnWorker("apps/v1", "StatefulSet", "db"))
	in.Operation, in.State.Emergency = Rotate, true
	if found := strandedPods(t.Context(), in); len(found) != 1 || found[0].Blocks() {
		t.Errorf("findings %v", found)
	}
}

func TestTaintsAreRefusedOnlyForBudgetsOfDisplacedPods(t *testing.T) {
	objects := stuckObjects()
	tolerant := objects[0].(*corev1.Pod).DeepCopy()
	tolerant.Name, tolerant.Spec.Tolerations = "db-1", []corev1.Toleration{{Key: "dedicated", Operator: corev1.TolerationOpExists}}
	in := twoWorkers(t, []resource.Node{dedicatedNode("worker-1")}, append(objects, tolerant)...)
	if found := budgets(t.Context(), in); len(found) != 1 || !strings.Contains(found[0].Message, "pod shop/db-0 blocks the drain") {
		t.Errorf("findings %v", found)
	}
	in.Operation = AfterRestore
	if found := budgets(t.Context(), in); len(found) > 0 {
		t.Errorf("after a restore: findings %v", found)
	}
}

func TestWorkloadDowntimeCoversEveryWayToStopAPod(t *testing.T) {
	backup := podOnWorker("batch/v1", "Job", "backup")
	backup.Spec.RestartPolicy = corev1.RestartPolicyNever
	objects := []runtime.Object{backup, podOnWorker("apps/v1", "StatefulSet", "db"),
		&batchv1.Job{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "backup"}, Spec: batchv1.JobSpec{BackoffLimit: new(int32(0))}}}
	drain := []string{
		"no retry left, so they will fail if they are still running at the drain: Job shop/backup; to let them finish, select their pods in spec.upgradePolicy.waitForPods",
		"down during the drain: StatefulSet shop/db",
	}
	worker := []string{"worker-1"}
	for name, tt := range map[string]struct {
		edit func(*Input)
		want []string
	}{
		"a taint":            {func(*Input) {}, drain},
		"a reboot":           {func(in *Input) { in.Planned, in.Rebooted, in.Drained = nil, worker, worker }, drain},
		"a host setting":     {func(in *Input) { in.Planned = planOfSteps(resource.Reboot{Host: "worker-1"}) }, drain},
		"a reboot, no drain": {func(in *Input) { in.Planned, in.Rebooted = nil, worker }, []string{"at the reboot: Job shop/backup", "down during the reboot: StatefulSet shop/db"}},
		"waitForPods": {func(in *Input) {
			in.Cluster.Spec.Spec.UpgradePolicy.WaitForPods = []spec.PodWait{{Selector: "app=backup"}}
		},
			[]string{drain[1], "the timeout of spec.upgradePolicy.waitForPods: Job shop/backup"}},
	} {
		in := twoWorkers(t, []resource.Node{dedicatedNode("worker-1")}, objects...)
		tt.edit(&in)
		found := workloadDowntime(t.Context(), in)
		if !stopsPods(in) || len(found) != len(tt.want) {
			t.Fatalf("%s: findings %v", name, found)
		}
		for i, f := range found {
			if f.Host != "worker-1" || !strings.Contains(fmt.Sprintf("%s; %s", f.Message, f.Remedy), tt.want[i]) {
				t.Errorf("%s: finding %v, want %q", name, f, tt.want[i])
			}
		}
	}
}
