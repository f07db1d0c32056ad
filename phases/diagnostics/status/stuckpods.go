package status

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"

	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/provision/timescale"
)

// stuckAfter is how long a pod may lack its sandbox. The first attempts often fail while a node's CNI starts.
const stuckAfter = 2 * time.Minute

// sandboxFailures are the reasons of the kubelet's events for a pod whose sandbox, cgroup or directories it cannot
// create. Before a pod has a sandbox, "Failed" concerns only the directories.
var sandboxFailures = []string{"FailedCreatePodSandBox", "FailedCreatePodContainer", "Failed"}

// tokenVolume begins the name of the volume that the API server adds to a pod. Its failure is not the pod's fault.
const tokenVolume = `volume "kube-api-access-`

// findStuckPods reports the nodes whose kubelet cannot create sandboxes. The kubelet can fail in steps that a sandbox
// started directly in containerd does not have.
func findStuckPods(ctx context.Context, e *engine.Env) (out outcome) {
	ctx, cancel := timescale.WithTimeout(ctx, 2*timeout)
	defer cancel()
	stuck, err := stuckNodes(ctx, e.Kube, time.Now())
	if err != nil {
		out.warnings = append(out.warnings, warning("", "cannot check for pods without a sandbox: "+err.Error()))
	}
	for _, node := range slices.Sorted(maps.Keys(stuck)) {
		out.problems = append(out.problems, sandboxProblem(e, node, stuck[node], "kubelet.service"))
	}
	return out
}

// stuckNodes returns, by node, the kubelet's error for a pod that still has no sandbox. A pod does not count if
// another pod on its node got a sandbox later, because then the fault is in the pod.
func stuckNodes(ctx context.Context, api kubernetes.Interface, now time.Time) (map[string]string, error) {
	events, err := api.CoreV1().Events(metav1.NamespaceAll).List(ctx, metav1.ListOptions{FieldSelector: "type=Warning,source=kubelet,reason!=BackOff,reason!=Unhealthy", Limit: 5000})
	if err != nil {
		return nil, err
	}
	failures, nodes := map[types.UID]string{}, map[string]bool{}
	for _, e := range events.Items {
		ofNode := slices.Contains(sandboxFailures, e.Reason) || e.Reason == "FailedMount" && strings.Contains(e.Message, tokenVolume)
		if ofNode && e.Source.Host != "" {
			failures[e.InvolvedObject.UID], nodes[e.Source.Host] = e.Message, true
		}
	}
	out := map[string]string{}
	for node := range nodes {
		pods, err := kube.NodePods(ctx, api, node)
		if err != nil {
			return out, err
		}
		var lastStart time.Time
		for i := range pods {
			if since, has := sandboxSince(&pods[i]); has && since.After(lastStart) {
				lastStart = since
			}
		}
		for _, p := range pods {
			since, has := sandboxSince(&p)
			if failures[p.UID] != "" && !hasCustomSandbox(&p) && !has && !kube.PodEnded(&p) && p.DeletionTimestamp == nil && since.After(lastStart) && now.Sub(since) > stuckAfter {
				out[node] = fmt.Sprintf("pod %s/%s: %s", p.Namespace, p.Name, failures[p.UID])
			}
		}
	}
	return out, nil
}

// hasCustomSandbox reports whether a pod has settings that can break its own sandbox on a healthy node.
func hasCustomSandbox(p *corev1.Pod) bool {
	const leastMemory = 16 << 20 // The runtime needs some of the pod's memory to start it.
	starved := slices.ContainsFunc(p.Spec.Containers, func(c corev1.Container) bool {
		return !c.Resources.Limits.Memory().IsZero() && c.Resources.Limits.Memory().Value() < leastMemory
	})
	security := p.Spec.SecurityContext
	return starved || p.Spec.RuntimeClassName != nil || p.Spec.HostUsers != nil || p.Annotations["k8s.v1.cni.cncf.io/networks"] != "" ||
		security != nil && (len(security.Sysctls) > 0 || security.SeccompProfile != nil && security.SeccompProfile.LocalhostProfile != nil)
}

// sandboxSince returns whether a pod has a sandbox, and when that last changed.
func sandboxSince(p *corev1.Pod) (since time.Time, has bool) {
	for _, c := range p.Status.Conditions {
		if c.Type == corev1.PodReadyToStartContainers {
			return c.LastTransitionTime.Time, c.Status == corev1.ConditionTrue
		}
	}
	return since, false
}
