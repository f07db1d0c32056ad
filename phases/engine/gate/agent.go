package gate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"clusterctl/components/coredns"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// agentPods is the state of the CNI's DaemonSet.
type agentPods struct {
	name     string // namespace/name
	byNode   map[string]corev1.Pod
	complete bool // every node that should have a pod has one
}

// readAgent returns the pods of the CNI's DaemonSet. A missing DaemonSet has none.
func readAgent(ctx context.Context, e *engine.Env) (agentPods, error) {
	out := agentPods{name: e.Cluster.Spec.Spec.Network.Agent(), byNode: map[string]corev1.Pod{}}
	namespace, name, _ := strings.Cut(out.name, "/")
	d, err := e.Kube.AppsV1().DaemonSets(namespace).Get(ctx, name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return out, nil
	}
	if err != nil {
		return out, err
	}
	pods, err := e.Kube.CoreV1().Pods(namespace).List(ctx, metav1.ListOptions{LabelSelector: metav1.FormatLabelSelector(d.Spec.Selector)})
	if err != nil {
		return out, err
	}
	for _, p := range pods.Items {
		if had, ok := out.byNode[p.Spec.NodeName]; p.Spec.NodeName != "" && (!ok || !serves(had)) {
			out.byNode[p.Spec.NodeName] = p
		}
	}
	wanted := int(d.Status.DesiredNumberScheduled)
	out.complete = d.Status.ObservedGeneration >= d.Generation && wanted > 0 && len(out.byNode) >= wanted
	return out, nil
}

// trouble returns why the agent on a node is not ready. It is nil for a node that the DaemonSet does not select.
func (a agentPods) trouble(node string) error {
	p, ok := a.byNode[node]
	switch {
	case !ok && a.complete, ok && serves(p):
		return nil
	case !ok:
		return fmt.Errorf("the CNI's DaemonSet %s has no pod on this node", a.name)
	case podTrouble(p) == "":
		return fmt.Errorf("the CNI's pod %s/%s is not running", p.Namespace, p.Name)
	}
	return fmt.Errorf("the CNI's pod %s/%s is not ready: %s", p.Namespace, p.Name, podTrouble(p))
}

// agentGate holds when the CNI's pod on a node is ready.
func agentGate(e *engine.Env, h inventory.Host) health.Condition {
	return health.Condition{Name: "CNI pod ready", Host: h.Name, Timeout: addonTimeout, Every: time.Second, Steady: lasting,
		Check: func(ctx context.Context) error {
			agent, err := readAgent(ctx, e)
			if err != nil {
				return err
			}
			pod, ok := agent.byNode[h.Name]
			if err := agent.trouble(h.Name); err != nil || !ok {
				return err
			}
			return containersRun(ctx, e, h.Name, pod)
		},
		Remedy: func(context.Context) remedy.Steps {
			return remedy.Do("if the CNI's settings are the cause, correct them and apply them first").Run("clusterctl", "up", e.Cluster.Spec.Path, "--phase", "addons")
		},
	}
}

// AgentReplaced holds when the new CNI pod of a node is ready. It gives up on a pod that keeps crashing or lacks its image.
func AgentReplaced(e *engine.Env, h inventory.Host) []health.Condition {
	const mostRestarts = 2
	ready := agentGate(e, h)
	ready.Remedy, ready.GiveUp = nil, func(ctx context.Context) error {
		agent, _ := readAgent(ctx, e) // The check reports an error of the API.
		pod := agent.byNode[h.Name]
		if slices.ContainsFunc(slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses), func(c corev1.ContainerStatus) bool {
			return !c.Ready && c.RestartCount > mostRestarts
		}) {
			return fmt.Errorf("pod %s/%s keeps crashing", pod.Namespace, pod.Name)
		}
		return lacksImage(pod)
	}
	return []health.Condition{ready}
}

// containersRun checks a pod's status against the container runtime. After a boot, the API reports the previous
// containers as ready until the kubelet has updated the pod.
func containersRun(ctx context.Context, e *engine.Env, node string, p corev1.Pod) error {
	handle, err := e.Hosts.Get(node)
	if err != nil {
		return err
	}
	running, err := handle.Run(ctx, host.Cmd{Args: []string{"sh", "-c", "PATH=$PATH:/usr/local/bin; exec crictl ps --quiet --no-trunc --state running"}, Root: true})
	if err != nil {
		return err
	}
	for _, c := range p.Status.ContainerStatuses {
		if _, id, _ := strings.Cut(c.ContainerID, "://"); !slices.Contains(strings.Fields(string(running.Stdout)), id) {
			return fmt.Errorf("container %s of the CNI's pod %s/%s is not running", c.Name, p.Namespace, p.Name)
		}
	}
	return nil
}

// agentFaults adds a fault for each host whose CNI pod is not ready.
func agentFaults(ctx context.Context, e *engine.Env, faults map[string][]error) error {
	if e.Cluster.Spec.Spec.Network.Agent() == "" {
		return nil
	}
	agent, err := readAgent(ctx, e)
	if err != nil {
		return err
	}
	namespace, name, _ := strings.Cut(agent.name, "/")
	for node := range faults {
		if err := agent.trouble(node); err != nil {
			faults[node] = slices.Insert(faults[node], 0, error(remedy.With(err,
				remedy.Do("find out why").Run("clusterctl", "doctor", e.Cluster.Spec.Path, "--for", "daemonset"+"/"+namespace+"/"+name))))
		}
	}
	return nil
}

// cniPolicies are the kinds besides NetworkPolicy with which a CNI can keep hosts away from cluster DNS.
var cniPolicies = []kube.Selection{
	{APIVersion: "cilium.io/v2", Kind: "CiliumNetworkPolicy"},
	{APIVersion: "cilium.io/v2", Kind: "CiliumClusterwideNetworkPolicy"},
	{APIVersion: "crd.projectcalico.org/v1", Kind: "NetworkPolicy"},
	{APIVersion: "crd.projectcalico.org/v1", Kind: "GlobalNetworkPolicy"},
	{APIVersion: "policy.networking.k8s.io/v1alpha1", Kind: "AdminNetworkPolicy"},
	{APIVersion: "policy.networking.k8s.io/v1alpha1", Kind: "BaselineAdminNetworkPolicy"},
	{APIVersion: "policy.networking.k8s.io/v1alpha2", Kind: "ClusterNetworkPolicy"},
}

// hasCNIPolicies reports whether a policy of a CNI's own kinds may apply to cluster DNS.
func hasCNIPolicies(ctx context.Context, e *engine.Env) (bool, error) {
	groups, err := e.Kube.Discovery().ServerGroups()
	if err != nil {
		return false, err
	}
	served := metav1.ExtractGroupVersions(groups)
	for _, s := range cniPolicies {
		if !slices.Contains(served, s.APIVersion) {
			continue
		}
		s.Namespace = coredns.Namespace
		policies, err := e.Kube.Select(ctx, s)
		if err != nil && !errors.Is(err, kube.ErrUnknownKind) {
			return false, err
		}
		if slices.ContainsFunc(policies, func(p unstructured.Unstructured) bool {
			tier, _, _ := unstructured.NestedString(p.Object, "spec", "tier")
			return tier != "calico-system" && tier != "allow-tigera" // The operator's own policies block no traffic to DNS.
		}) {
			return true, nil
		}
	}
	return false, nil
}

// ChecksPodTraffic reports whether AskNetwork sends traffic through the pod network. With a CNI other than flannel, its
// only targets there are the DNS pods.
func ChecksPodTraffic(ctx context.Context, e *engine.Env) (bool, error) {
	if !ChecksNetwork(e) || e.Cluster.Network().Brought() {
		return ChecksNetwork(e), nil
	}
	guarded, err := DNSGuarded(ctx, e)
	return err == nil && !guarded, err
}
