package simulation

import (
	"path/filepath"
	"slices"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/e2e/history"
	"clusterctl/phases/storage/state"
)

func (s *site) requireSchedulable(want bool, planes ...string) {
	s.t.Helper()
	for _, name := range planes {
		n, err := s.api("cp-1").CoreV1().Nodes().Get(s.t.Context(), name, metav1.GetOptions{})
		must(s.t, err)
		if slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Key == "node-role.kubernetes.io/control-plane" }) == want {
			s.t.Errorf("%s has the taints %v", name, n.Spec.Taints)
		}
	}
}

// recordSchedulable changes the state's record. Releases up to eefd8f80 wrote none.
func (s *site) recordSchedulable(value *bool) {
	dir := state.Open(filepath.Join(s.dir, "cluster.yaml"), "sim")
	id, _, err := dir.Identity()
	must(s.t, err)
	id.Schedulable = value
	must(s.t, dir.SaveIdentity(id))
}

func TestFirstWorkerLeavesTheControlPlanesSchedulable(t *testing.T) {
	for name, record := range map[string]*bool{"Recorded": new(true), "EarlierRelease": nil, "OutdatedClone": new(false)} {
		t.Run(name, func(t *testing.T) {
			scenario(t, func(_ *testing.T, s *site) {
				s.reach("cp-1")
				s.recordSchedulable(record)
				s.layOut("cp-1 w-1")
				s.exits(0, "up --yes", "the control-plane nodes stay schedulable", "to reserve them for the control plane, set spec.controlPlane.schedulable: false")
				s.recordSchedulable(record)
				requireUnsaid(t, s.exits(0, "plan --detailed-exitcode"), "stay schedulable")
				s.reach("cp-1 cp-2 cp-3 w-1")
				s.requireSchedulable(true, "cp-1", "cp-2", "cp-3")
			})
		})
	}
}

func TestUnsetSchedulableKeepsThePresentValue(t *testing.T) {
	scenario(t, func(_ *testing.T, s *site) {
		s.reach("cp-1 w-1")
		s.layOut("cp-1")
		s.exits(0, "up --yes --allow-remove-all-workers", "the control-plane nodes stay unschedulable", "to run workloads on them, set spec.controlPlane.schedulable: true")
		s.requireSchedulable(false, "cp-1")

		s.layOut("cp-1 w-1")
		s.edit("controlPlane: {", "controlPlane: {schedulable: true, ")
		s.exits(0, "up --yes")
		s.layOut("cp-1 w-1")
		s.exits(0, "plan --detailed-exitcode")

		s.exits(0, "etcd backup")
		s.Inflict(history.LoseDisk, "cp-1")
		s.exits(0, "etcd restore --from latest --yes")
		s.requireSchedulable(true, "cp-1")
	})
}

func TestTaintNamesTheWorkloadsThatItsNodesVolumesStrand(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1")
		must(t, history.BindVolume(t.Context(), s.api("cp-1"), "cp-1"))
		s.deployOne(func(d *appsv1.DeploymentSpec) {
			d.Template.Spec.Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}}}}
		})
		s.layOut("cp-1 w-1")
		s.edit("controlPlane: {", "controlPlane: {schedulable: false, ")
		s.exits(0, "plan", "nodes without the taint node-role.kubernetes.io/control-plane:NoSchedule, used by Deployment default/app")
	})
}

func TestRunDoesNotWaitForAWorkloadThatItUnblocksLater(t *testing.T) {
	scenario(t, func(_ *testing.T, s *site) {
		s.reach("cp-1")
		s.deployOne(func(*appsv1.DeploymentSpec) {})
		s.layOut("cp-1 w-1")
		s.edit("controlPlane: {", "controlPlane: {schedulable: false, ")
		s.edit("{name: default,", "{name: default, taints: [{key: dedicated, effect: NoSchedule}],")
		s.exits(0, "up --yes")
		s.requireUnchanged(1, "reboot SPEC cp-1 --yes", "Deployment default/app", "--skip-check workloads")
		s.exits(1, "reboot SPEC cp-1 --yes --skip-check displaced-pods", "cannot be scheduled")

		s.edit("schedulable: false", "schedulable: true")
		s.exits(0, "up --yes")
		s.onlyPod("app")
	})
}
