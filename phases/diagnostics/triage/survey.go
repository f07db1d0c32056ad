package triage

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"clusterctl/phases/clients/drain"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/fanout"
	"clusterctl/provision/prose"
	"clusterctl/provision/remedy"
)

// Survey warns of what people run that does not work, or will not outlive a drain or a full node: one finding for all
// objects with the same fault. spec is the path of the cluster's spec, for commands; as many nodes as parallel says are
// asked about at the same time.
func Survey(ctx context.Context, api kubernetes.Interface, spec string, drains drain.Options, parallel int) ([]finding.Finding, error) {
	all, err := read(ctx, api, metav1.NamespaceAll, trimForSurvey)
	if err != nil {
		return nil, err
	}
	theirs, err := peoples(ctx, api)
	if err != nil {
		return nil, err
	}
	stuck, err := stuckPods(ctx, api, all.Nodes, drains, parallel)
	if err != nil {
		return nil, err
	}
	colocated := all.colocated() // This includes cluster DNS.
	stuck = slices.DeleteFunc(stuck, func(p drain.Pod) bool { return !theirs[p.Namespace] || p.Obstacle == drain.Managed })
	all.Pods = slices.DeleteFunc(all.Pods, func(p corev1.Pod) bool { return !theirs[p.Namespace] })
	all.Workloads = slices.DeleteFunc(all.Workloads, func(w Workload) bool { return !theirs[w.Namespace] || w.Done })
	all.Services = slices.DeleteFunc(all.Services, func(s corev1.Service) bool { return !theirs[s.Namespace] })
	all.Claims = slices.DeleteFunc(all.Claims, func(c corev1.PersistentVolumeClaim) bool { return !theirs[c.Namespace] })
	standing := slices.Concat(all.withoutSecond(spec), colocated, all.withoutMemory(spec))
	for i := range standing { // These follow from the manifests, so they are no symptom of a fault.
		standing[i].Layer = finding.Workloads
	}
	return slices.Concat(all.refused(spec), all.paused(spec), all.waiting(spec), all.withoutClass(spec), all.withoutPods(spec), judgeStuck(spec, stuck), standing), nil
}

// trimForSurvey drops the parts of a pod that no finding of Survey depends on. They are most of its size.
func trimForSurvey(m *metav1.ObjectMeta, pod *corev1.PodSpec) {
	m.Annotations = nil
	*pod = corev1.PodSpec{NodeName: pod.NodeName, Resources: pod.Resources, Containers: pod.Containers}
	for i, c := range pod.Containers {
		pod.Containers[i] = corev1.Container{Resources: c.Resources}
	}
}

// peoples returns the namespaces whose workloads are people's: all but the one with those that come with the cluster.
func peoples(ctx context.Context, api kubernetes.Interface) (map[string]bool, error) {
	list, err := api.CoreV1().Namespaces().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("cannot list namespaces: %w", err)
	}
	out := map[string]bool{}
	for _, n := range list.Items {
		out[n.Name] = n.Name != metav1.NamespaceSystem
	}
	return out, nil
}

// stuckPods returns the pods that no drain moves, of all nodes.
func stuckPods(ctx context.Context, api kubernetes.Interface, nodes []corev1.Node, o drain.Options, parallel int) ([]drain.Pod, error) {
	budgets, err := drain.Budgets(ctx, api)
	if err != nil {
		return nil, err
	}
	found := make([][]drain.Pod, len(nodes))
	err = fanout.Each(ctx, parallel, nodes, func(i int, n corev1.Node) (err error) {
		found[i], err = drain.Foresee(ctx, api, n.Name, budgets, o)
		return err
	})
	return slices.Concat(found...), err
}

// warning is one finding about objects that have the same fault; none where there are no names.
func warning(check string, names []string, do remedy.Steps, noun, what string) []finding.Finding {
	if len(names) == 0 {
		return nil
	}
	return []finding.Finding{{
		Check: check, Severity: finding.SeverityWarning, Remedy: do,
		Message: fmt.Sprintf("%s %s: %s", count(len(names), noun), what, prose.Few(names)),
	}}
}

func judgeStuck(spec string, stuck []drain.Pod) []finding.Finding {
	var names []string
	for _, p := range stuck {
		names = append(names, fmt.Sprintf("%s/%s (%s)", p.Namespace, p.Name, p.Why))
	}
	var manage = remedy.Do("manage each standalone pod with a controller such as a Deployment, or delete the pod before a drain")
	do := remedy.Do("change the PodDisruptionBudgets to allow evictions").Then("list the budgets").Run("clusterctl", "kubectl", spec, "--", "get", "pdb", "-A")
	switch {
	case !slices.ContainsFunc(stuck, func(p drain.Pod) bool { return !p.Unmanaged() }):
		do = manage
	case slices.ContainsFunc(stuck, drain.Pod.Unmanaged):
		do = remedy.Join(manage, do)
	}
	return warning("drains", names, do, "pod", "would block a node drain")
}

// seeWhy has one command tell why an object does not work.
func seeWhy(spec, kind, namespace, name string) remedy.Steps {
	return remedy.Do("find the cause").Run("clusterctl", "doctor", spec, "--for", kind+"/"+namespace+"/"+name)
}

// lasting is how long the API refuses pods until that is no passing state: webhooks and accounts are made in any order.
const lasting = time.Minute

// refused names the workloads whose missing pods the API does not take. Those that still end may be what a quota counts.
func (o Objects) refused(spec string) []finding.Finding {
	lacking := slices.DeleteFunc(slices.Clone(o.Workloads), func(w Workload) bool {
		return w.Refused == "" || time.Since(w.RefusedSince) < lasting || len(o.podsOf(w)) >= int(w.Wanted) ||
			slices.ContainsFunc(o.selected(w), func(p corev1.Pod) bool { return p.DeletionTimestamp != nil })
	})
	if len(lacking) == 0 {
		return nil
	}
	w := lacking[0]
	return warning("pods", refs(lacking), seeWhy(spec, w.Kind, w.Namespace, w.Name), "workload", "cannot create pods (rejected by the API server)")
}

// paused names the deployments that have no pods because they are.
func (o Objects) paused(spec string) []finding.Finding {
	idle := slices.DeleteFunc(slices.Clone(o.Workloads), func(w Workload) bool {
		return !w.Paused || w.Wanted == 0 || w.Refused != "" || len(o.selected(w)) > 0
	})
	if len(idle) == 0 {
		return nil
	}
	return warning("pods", refs(idle), resume(spec, idle[0]), "paused deployment", "without pods")
}

// waiting names the pods that do not run, and will not by themselves, and those that do not get ready.
func (o Objects) waiting(spec string) []finding.Finding {
	return append(o.podsThat(spec, obstructed, "that cannot run"), o.podsThat(spec, unready, "persistently not ready")...)
}

// podsThat names pods with what is wrong with each, in a few words.
func (o Objects) podsThat(spec string, wrong func(corev1.Pod) string, what string) []finding.Finding {
	var names []string
	var first corev1.Pod
	for _, p := range o.Pods {
		if text := wrong(p); text != "" && active(p) {
			if len(names) == 0 {
				first = p
			}
			names = append(names, fmt.Sprintf("%s/%s (%s)", p.Namespace, p.Name, text))
		}
	}
	return warning("pods", names, seeWhy(spec, "pod", first.Namespace, first.Name), "pod", what)
}

// unready says since when a pod is not ready and nothing has happened to it, where that is long; empty where something
// obstructs it. A pod whose host was off is not ready for longer than it is being started.
func unready(p corev1.Pod) string {
	if condition(p, corev1.PodReady).Status != corev1.ConditionFalse || obstructed(p) != "" {
		return ""
	}
	var changes []time.Time
	for _, c := range p.Status.Conditions {
		changes = append(changes, c.LastTransitionTime.Time)
	}
	for _, s := range p.Status.ContainerStatuses {
		switch {
		case s.State.Running != nil:
			changes = append(changes, s.State.Running.StartedAt.Time)
		case s.State.Terminated != nil:
			return "" // a part of a job's pod is done
		}
	}
	last := slices.MaxFunc(changes, time.Time.Compare)
	if time.Since(last) < calm {
		return ""
	}
	return "since " + last.UTC().Format("2006-01-02 15:04 UTC")
}

// obstructed says in a few words what keeps a pod from running; empty: nothing, or nothing that lasts.
func obstructed(p corev1.Pod) string {
	if c := condition(p, corev1.PodScheduled); c.Status == corev1.ConditionFalse {
		return "unschedulable"
	}
	for _, s := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
		end := s.LastTerminationState.Terminated
		switch {
		case s.State.Waiting != nil && s.State.Waiting.Reason != "PodInitializing" && s.State.Waiting.Reason != "ContainerCreating":
			return s.State.Waiting.Reason
		case s.State.Terminated != nil && s.State.Terminated.ExitCode != 0:
			return fmt.Sprintf("exited with code %d", s.State.Terminated.ExitCode)
		case s.RestartCount > 1 && end != nil && end.ExitCode != 0 && s.State.Running != nil && time.Since(s.State.Running.StartedAt.Time) < calm:
			return fmt.Sprintf("restart loop, last exit code %d", end.ExitCode)
		}
	}
	return ""
}

func (o Objects) withoutSecond(spec string) []finding.Finding {
	single := slices.DeleteFunc(slices.Clone(o.Workloads), func(w Workload) bool {
		return w.Wanted != 1 || len(o.podsOf(w)) == 0 || w.Kind != "deployment" && w.Kind != "statefulset"
	})
	if len(single) == 0 {
		return nil
	}
	w := single[0]
	return warning("replicas", refs(single),
		remedy.Do("add a second replica if the workload supports it").Run("clusterctl", "kubectl", spec, "--", "scale", w.ref(), "-n", w.Namespace, "--replicas=2"),
		"workload", "with a single replica (unavailable if its node fails)")
}

func (o Objects) withoutMemory(spec string) []finding.Finding {
	greedy := slices.DeleteFunc(slices.Clone(o.Workloads), o.asksForMemory)
	if len(greedy) == 0 {
		return nil
	}
	w := greedy[0]
	return warning("requests", refs(greedy),
		remedy.Do("set a memory request").Run("clusterctl", "kubectl", spec, "--", "set", "resources", w.ref(), "-n", w.Namespace, "--requests=memory=128Mi"),
		"workload", "without a memory request (nodes can become overcommitted)")
}

// asksForMemory reports whether all containers of a workload do. Its pods count, where there are any: a LimitRange may
// have asked for them.
func (o Objects) asksForMemory(w Workload) bool {
	spec := w.Template.Spec
	if pods := o.podsOf(w); len(pods) > 0 {
		spec = pods[0].Spec
	}
	if r := spec.Resources; r != nil && !r.Requests.Memory().IsZero() {
		return true
	}
	return !slices.ContainsFunc(spec.Containers, func(c corev1.Container) bool { // a limit is a request, too
		return c.Resources.Requests.Memory().IsZero() && c.Resources.Limits.Memory().IsZero()
	})
}

func (o Objects) withoutPods(spec string) []finding.Finding {
	var names []string
	for _, s := range o.Services {
		if len(s.Spec.Selector) > 0 && !o.hasPods(s) {
			names = append(names, s.Namespace+"/"+s.Name)
		}
	}
	return warning("selectors", names,
		remedy.Do("compare each Service's selector with the pods' labels").Run("clusterctl", "kubectl", spec, "--", "get", "pods", "-A", "--show-labels"),
		"Service", "whose selector matches no pod")
}

func (o Objects) withoutClass(spec string) []finding.Finding {
	var names []string
	for _, c := range o.Claims {
		byHand := c.Spec.StorageClassName != nil && *c.Spec.StorageClassName == ""
		if why := o.classless(c); why != "" && !byHand {
			names = append(names, fmt.Sprintf("%s/%s (%s)", c.Namespace, c.Name, why))
		}
	}
	return warning("storage", names,
		remedy.Do("set spec.addons.storage to enable a provisioner, and run").Run("clusterctl", "up", spec),
		"PVC", "without a provisioner")
}

func refs(list []Workload) []string {
	var out []string
	for _, w := range list {
		out = append(out, w.Namespace+"/"+w.Name)
	}
	return out
}
