package drain_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"clusterctl/phases/clients/drain"
)

func TestExtraReplicaRespectsBudgetsAndLocalData(t *testing.T) {
	emptyDir, hostPath := corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}}, corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{}}
	const safe = "cluster-autoscaler.kubernetes.io/safe-to-evict"
	for name, tt := range map[string]struct {
		least, most     string
		allowed         int32
		volume          corev1.VolumeSource
		readOnly, optIn bool
		annotations     map[string]string
		want            drain.Verdict
	}{
		"minAvailable 1":           {least: "1", want: drain.ExtraNeeded},
		"minAvailable 100":         {least: "100", want: drain.ExtraNeeded},
		"minAvailable 50%":         {least: "50%", want: drain.ExtraNeeded},
		"minAvailable 100%":        {least: "100%", want: drain.ExtraVetoed},
		"maxUnavailable 0":         {most: "0", want: drain.ExtraVetoed},
		"maxUnavailable 0%":        {most: "0%", want: drain.ExtraVetoed},
		"a veto that a pod passes": {most: "0", allowed: 1, optIn: true, want: drain.ExtraVetoed},
		"maxUnavailable 1":         {most: "1", allowed: 1, volume: emptyDir},
		"an emptyDir":              {least: "1", volume: emptyDir, want: drain.ExtraUseless},
		"a hostPath":               {least: "1", volume: hostPath, want: drain.ExtraUseless},
		"a read-only hostPath":     {least: "1", volume: hostPath, readOnly: true, want: drain.ExtraNeeded},
		"the spec opts in":         {least: "1", volume: hostPath, optIn: true, want: drain.ExtraNeeded},
		"the pod opts in":          {least: "1", volume: emptyDir, annotations: map[string]string{safe: "true"}, want: drain.ExtraNeeded},
		"the pod says no":          {least: "1", volume: emptyDir, annotations: map[string]string{safe: "false"}, want: drain.ExtraUseless},
		"the volume opts in":       {least: "1", volume: emptyDir, annotations: map[string]string{safe + "-local-volumes": "tmp,data"}, want: drain.ExtraNeeded},
		"another volume opts in":   {least: "1", volume: emptyDir, annotations: map[string]string{safe + "-local-volumes": "tmp"}, want: drain.ExtraUseless},
	} {
		p := pod("web", "ReplicaSet")
		p.Annotations, p.Spec.Volumes = tt.annotations, []corev1.Volume{{Name: "data", VolumeSource: tt.volume}}
		p.Spec.Containers = []corev1.Container{{VolumeMounts: []corev1.VolumeMount{{Name: "data", ReadOnly: tt.readOnly}}}}
		b := policyv1.PodDisruptionBudget{
			ObjectMeta: metav1.ObjectMeta{Namespace: p.Namespace, Name: "web"},
			Spec:       policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{}},
			Status:     policyv1.PodDisruptionBudgetStatus{ExpectedPods: 1, CurrentHealthy: 1, DesiredHealthy: 1 - tt.allowed, DisruptionsAllowed: tt.allowed},
		}
		if tt.least != "" {
			b.Spec.MinAvailable = new(intstr.Parse(tt.least))
		} else {
			b.Spec.MaxUnavailable = new(intstr.Parse(tt.most))
		}
		if got, _ := (&drain.Surge{LocalData: tt.optIn}).Judge(p, []policyv1.PodDisruptionBudget{b}); got != tt.want {
			t.Errorf("%s: verdict %d, want %d", name, got, tt.want)
		}
	}
}
