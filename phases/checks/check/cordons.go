package check

import (
	"context"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/phases/clients/kube"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
)

// cordons reports nodes that an operator cordoned. up keeps such a cordon, so it is not drift.
func cordons(ctx context.Context, in Input) []finding.Finding {
	nodes, err := in.Kube.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return []finding.Finding{{Check: "cordons", Severity: finding.SeverityWarning, Message: "cannot check for cordoned nodes: " + err.Error()}}
	}
	return JudgeCordons(nodes.Items, in.Cluster.Spec.Path)
}

// JudgeCordons returns a finding if an operator has cordoned any of the nodes.
func JudgeCordons(nodes []corev1.Node, spec string) []finding.Finding {
	var cordoned []string
	for _, n := range nodes {
		if n.Spec.Unschedulable && !kube.CordonedByUs(&n) {
			cordoned = append(cordoned, n.Name)
		}
	}
	if len(cordoned) == 0 {
		return nil
	}
	f := finding.Finding{Check: "cordons", Severity: finding.SeverityWarning, Message: "cordoned nodes accept no new pods: " + strings.Join(cordoned, ", ")}.
		With(remedy.Kubectl(remedy.Do("when their maintenance is over"), spec, append([]string{"uncordon"}, cordoned...)...))
	if !slices.ContainsFunc(nodes, acceptsWorkloads) {
		f.Severity, f.Message = finding.SeverityError, f.Message+"; no other node accepts workloads"
	}
	return []finding.Finding{f}
}

// acceptsWorkloads ignores custom taints, because workloads may tolerate them.
func acceptsWorkloads(n corev1.Node) bool {
	return !n.Spec.Unschedulable && !slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Key == "node-role.kubernetes.io/control-plane" })
}
