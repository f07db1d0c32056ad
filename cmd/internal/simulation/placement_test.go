package simulation

import (
	"fmt"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// limitPods sets the status of a quota of the default namespace, whose only pod it counts.
func (s *site) limitPods(hard int64) {
	pods := func(n int64) corev1.ResourceList {
		return corev1.ResourceList{corev1.ResourcePods: *resource.NewQuantity(n, resource.DecimalSI)}
	}
	quota := &corev1.ResourceQuota{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint("pods-", hard)},
		Status: corev1.ResourceQuotaStatus{Hard: pods(hard), Used: pods(1)}}
	_, err := s.api("cp-1").CoreV1().ResourceQuotas("default").Create(s.t.Context(), quota, metav1.CreateOptions{})
	must(s.t, err)
}

func TestPlanForeseesWhatAQuotaDoesToADrain(t *testing.T) {
	scenario(t, func(_ *testing.T, s *site) {
		s.reach("cp-1 w-1")
		s.deployOne(func(*appsv1.DeploymentSpec) {})
		s.reach("cp-1 w-1 w-2")
		s.limitPods(1)
		s.requireUnchanged(3, "reboot SPEC w-1 --yes --allow restarts,drains", "Deployment default/app")
		s.limitPods(0)
		s.requireUnchanged(1, "reboot SPEC w-1 --yes", "Deployment default/app", "--skip-check workloads")
		s.requireUnchanged(3, "reboot SPEC w-1 --yes --skip-check workloads --allow restarts,drains,downtime", "withdrawals")
		s.exits(0, revokeKubeconfig)
	})
}

func TestRemovalOfAWorkloadsOnlyNodeNeedsConsent(t *testing.T) {
	scenario(t, func(_ *testing.T, s *site) {
		s.reach("cp-1 w-1")
		s.deployOne(func(d *appsv1.DeploymentSpec) {
			d.Template.Spec.NodeSelector = map[string]string{corev1.LabelHostname: "w-1"}
		})
		s.layOut("cp-1 w-2")
		s.requireUnchanged(1, "up --yes", "Cannot restart: Deployment default/app", "--skip-check workloads")
		s.exits(0, "up --yes --skip-check workloads")
	})
}

func TestRestartOfPodsNamesItsDowntime(t *testing.T) {
	scenario(t, func(_ *testing.T, s *site) {
		s.reach(three + " w-1")
		s.deployOne(func(d *appsv1.DeploymentSpec) { d.Strategy.Type = appsv1.RecreateDeploymentStrategyType })
		s.exits(0, "certs rotate --ca cluster --yes")
		const restart = "certs rotate --ca cluster --restart-pods --yes --allow restarts,withdrawals"
		s.requireUnchanged(3, restart, "take down Deployment default/app")
		s.exits(0, restart+",downtime")
	})
}
