package kubernetes

import (
	"maps"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"clusterctl/components"
	"clusterctl/provision/spec"
)

// extraKubeletArgs returns the spec's kubelet arguments. For a node name that is too long for a label value it adds a
// shorter hostname label, without which the API server would reject the node.
func extraKubeletArgs(n components.Node) map[string]string {
	user, short := n.Spec.Spec.Kubernetes.KubeletArgs, spec.ShortHostName(n.Host.Name)
	if short == n.Host.Name {
		return user
	}
	args := map[string]string{}
	maps.Copy(args, user)
	args["node-labels"] = strings.TrimSuffix(corev1.LabelHostname+"="+short+","+user["node-labels"], ",")
	return args
}
