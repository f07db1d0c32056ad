package check

import (
	"context"

	"clusterctl/components"
	"clusterctl/components/kubernetes"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
)

// reservations advises an older cluster whose pods may use all CPU and memory of a node.
func reservations(_ context.Context, in Input) []finding.Finding {
	if kubernetes.Reserves(components.Node{Spec: in.Cluster.Spec, Format: in.Cluster.Format}) {
		return nil
	}
	return []finding.Finding{{Check: "reserved", Severity: finding.SeverityWarning,
		Message: "the kubelets reserve no CPU or memory, so pods can starve etcd, the API server and the system",
		Remedy:  remedy.Do("add kube-reserved: \"cpu=300m,memory=1Gi\" to spec.kubernetes.kubeletArgs, if the nodes can spare that much CPU and memory")}}
}
