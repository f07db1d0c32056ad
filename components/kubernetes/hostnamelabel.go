package kubernetes

import (
	"maps"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	kubeletapis "k8s.io/kubelet/pkg/apis"

	"clusterctl/components"
	"clusterctl/components/autoscaler/scaling"
	"clusterctl/provision/spec"
)

// extraKubeletArgs returns the spec's kubelet arguments, with the labels that the node needs when it registers. A node name
// that is too long for a label value needs a shorter hostname label, without which the API server would reject the node.
// An autoscaled host registers again after each start.
func extraKubeletArgs(n components.Node) map[string]string {
	user, own := n.Spec.Spec.Kubernetes.KubeletArgs, labels.Set{}
	if _, autoscaled := n.Spec.Autoscaled(n.Host.Name); autoscaled {
		own = NodeLabels(n)
		maps.DeleteFunc(own, func(key, _ string) bool { return !kubeletMaySet(key) })
	}
	if short := spec.ShortHostName(n.Host.Name); short != n.Host.Name {
		own[corev1.LabelHostname] = short
	}
	if len(own) == 0 {
		return user
	}
	args := map[string]string{}
	maps.Copy(args, user)
	args["node-labels"] = strings.TrimSuffix(own.String()+","+user["node-labels"], ",")
	return args
}

// kubeletMaySet reports whether the NodeRestriction admission plugin lets a kubelet set a label.
func kubeletMaySet(key string) bool {
	domain, _, _ := strings.Cut("."+key, "/")
	return kubeletapis.IsKubeletLabel(key) || !strings.HasSuffix(domain, ".kubernetes.io") && !strings.HasSuffix(domain, ".k8s.io")
}

// startupTaints keep pods away from an autoscaled host until it has its remaining labels and is known to be up to date.
func startupTaints(n components.Node) []corev1.Taint {
	if _, autoscaled := n.Spec.Autoscaled(n.Host.Name); !autoscaled {
		return nil
	}
	return []corev1.Taint{{Key: scaling.UnregisteredTaint, Effect: corev1.TaintEffectNoExecute}}
}
