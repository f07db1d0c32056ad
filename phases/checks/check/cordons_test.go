package check

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/phases/report/finding"
)

func TestCordonsOfOperatorsAreReported(t *testing.T) {
	plane := corev1.Node{Spec: corev1.NodeSpec{Taints: []corev1.Taint{{Key: "node-role.kubernetes.io/control-plane"}}}}
	cordoned := corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "w-1"}, Spec: corev1.NodeSpec{Unschedulable: true}}
	drained := *cordoned.DeepCopy()
	drained.Annotations = map[string]string{"clusterctl/cordoned": "true"}
	if found := JudgeCordons([]corev1.Node{plane, drained, {}}, "dev.yaml"); len(found) > 0 {
		t.Errorf("a cordon of clusterctl is reported: %v", found)
	}
	for want, nodes := range map[finding.Severity][]corev1.Node{finding.SeverityError: {plane, cordoned}, finding.SeverityWarning: {plane, cordoned, {}}} {
		found := JudgeCordons(nodes, "dev.yaml")
		if len(found) != 1 || found[0].Severity != want || !strings.HasSuffix(found[0].Text(), "; when their maintenance is over: clusterctl kubectl dev.yaml -- uncordon w-1") {
			t.Errorf("got %v, want one %s", found, want)
		}
	}
}
