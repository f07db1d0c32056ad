package gate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"clusterctl/components/resource"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/provision/remedy"
)

// workload is what every controller of pods says of those that it keeps.
type workload struct {
	selector *metav1.LabelSelector
	seen     bool  // the controller has seen the newest template
	want     int32 // pods
	newest   int32 // of them with the newest template
	former   int32 // with another one
	// everywhere: one on each host, so where no host is left there can be none.
	everywhere bool
}

// Workloads: of each controller of pods among objects all pods are of the newest template and ready, and each job has
// done its work.
func Workloads(e *engine.Env, title string, objects []resource.Resource) []health.Condition {
	var out []health.Condition
	for _, r := range objects {
		m, ok := r.(resource.Manifest)
		if !ok {
			continue
		}
		namespace, name := m.Object.GetNamespace(), m.Object.GetName()
		kind := m.Object.GroupVersionKind().GroupKind().String()
		if kind == "Job.batch" {
			out = append(out, health.Condition{Name: "Job " + namespace + "/" + name + " complete", Timeout: addonTimeout,
				Check:  func(ctx context.Context) error { return finished(ctx, e.Kube, namespace, name) },
				GiveUp: func(ctx context.Context) error { return failed(ctx, e, namespace, name) },
			})
		}
		if read := readers()[kind]; read != nil {
			out = append(out, workloadGate(e, "add-on "+title, read, namespace, name))
		}
	}
	return out
}

func workloadGate(e *engine.Env, title string, read reader, namespace, name string) health.Condition {
	var before *metav1.Time // of the last refusal when this was asked first: somebody may have mended what led to it
	var noImage, reason error
	return health.Condition{Name: title + " available", Timeout: addonTimeout,
		Check: func(ctx context.Context) error {
			reason = available(ctx, e, read, namespace, name)
			return reason
		},
		Busy: func(context.Context) bool { return errors.Is(reason, errAwaitsEviction) },
		GiveUp: func(ctx context.Context) error {
			last := refusal(ctx, e.Kube, read, namespace, name)
			if before == nil {
				before = &last.LastTimestamp
			}
			if last.LastTimestamp.After(before.Time) && strings.Contains(last.Message, violates) {
				return errors.New("the API server rejects the workload's pods")
			}
			noImage = hopeless(ctx, e.Kube, read, namespace, name)
			return noImage
		},
		Explain: func(ctx context.Context) string {
			if noImage != nil {
				return ""
			}
			return explain(ctx, e, read, namespace, name, reason)
		},
		Remedy: func(ctx context.Context) remedy.Steps { return admitPods(ctx, e, read, namespace, name) },
	}
}

// explain tells why the API takes no pod of a workload, and of each pod that there is why it does not serve. It does
// not repeat what reason says.
func explain(ctx context.Context, e *engine.Env, read reader, namespace, name string, reason error) string {
	var lines []string
	if why := refusal(ctx, e.Kube, read, namespace, name).Message; why != "" {
		lines = append(lines, why)
	}
	for _, p := range podsOf(ctx, e.Kube, read, namespace, name) {
		why := podTrouble(p)
		if why == "" {
			continue
		}
		pod := podTitle(p)
		shown := errors.Is(reason, troubledPod{pod, why})
		switch warning := lastWarning(ctx, e.Kube, p, why); {
		case warning == "" && shown:
		case warning == "":
			lines = append(lines, pod+": "+why)
		case shown || strings.HasSuffix(why, "ContainerCreating"):
			lines = append(lines, "last warning for "+pod+": "+warning)
		default:
			lines = append(lines, pod+": "+why+"; last warning: "+strconv.Quote(warning))
		}
	}
	return strings.Join(lines, "\n")
}

// admitPods returns the remedy for a workload whose pods Pod Security rejects. It is empty for any other workload.
func admitPods(ctx context.Context, e *engine.Env, read reader, namespace, name string) remedy.Steps {
	if !strings.Contains(refusal(ctx, e.Kube, read, namespace, name).Message, violates) {
		return nil
	}
	return remedy.Do("fix the listed violations, or allow privileged pods in the namespace").
		Run("clusterctl", "kubectl", e.Cluster.Spec.Path, "--", "label", "--overwrite", "namespace", namespace, "pod-security.kubernetes.io/enforce=privileged")
}

func podTitle(p corev1.Pod) string {
	return fmt.Sprintf("pod %s (node %s)", p.Name, cmp.Or(p.Spec.NodeName, "not assigned"))
}

// violates is what the API says of pods that Pod Security refuses (Kubernetes, k8s.io/pod-security-admission/admission).
const violates = "violates PodSecurity "

// refusal returns the last event in which a workload's controller says that the API takes no pod of it. Without a message
// there is none, or pods were made since.
func refusal(ctx context.Context, api kubernetes.Interface, read reader, namespace, name string) (last corev1.Event) {
	const reason = "FailedCreate"
	events, err := api.CoreV1().Events(namespace).List(ctx, metav1.ListOptions{FieldSelector: "reason=" + reason})
	if err != nil {
		return last
	}
	for _, e := range events.Items {
		of := e.InvolvedObject.Name
		if e.InvolvedObject.Kind == "ReplicaSet" { // a Deployment's, with a hash behind its name
			of = of[:max(0, strings.LastIndex(of, "-"))]
		}
		if e.Reason == reason && of == name && e.LastTimestamp.After(last.LastTimestamp.Time) {
			last = e
		}
	}
	later := func(p corev1.Pod) bool { return p.CreationTimestamp.After(last.LastTimestamp.Time) }
	if slices.ContainsFunc(podsOf(ctx, api, read, namespace, name), later) {
		return corev1.Event{}
	}
	return last
}

// podsOf returns the pods of a workload; none where the API does not say.
func podsOf(ctx context.Context, api kubernetes.Interface, read reader, namespace, name string) []corev1.Pod {
	w, err := read(ctx, api, namespace, name)
	if err != nil {
		return nil
	}
	pods, err := api.CoreV1().Pods(namespace).List(ctx, metav1.ListOptions{LabelSelector: metav1.FormatLabelSelector(w.selector)})
	if err != nil {
		return nil
	}
	return pods.Items
}

// reader asks the API for a workload.
type reader func(ctx context.Context, api kubernetes.Interface, namespace, name string) (workload, error)

// readers know the controllers of pods by their kind.
func readers() map[string]reader {
	return map[string]reader{"Deployment.apps": deployment, "StatefulSet.apps": statefulSet, "DaemonSet.apps": daemonSet}
}

func deployment(ctx context.Context, api kubernetes.Interface, namespace, name string) (workload, error) {
	d, err := api.AppsV1().Deployments(namespace).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return workload{}, err
	}
	return workload{
		selector: d.Spec.Selector, seen: d.Status.ObservedGeneration >= d.Generation, want: replicas(d.Spec.Replicas),
		newest: d.Status.UpdatedReplicas, former: d.Status.Replicas - d.Status.UpdatedReplicas,
	}, nil
}

func statefulSet(ctx context.Context, api kubernetes.Interface, namespace, name string) (workload, error) {
	s, err := api.AppsV1().StatefulSets(namespace).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return workload{}, err
	}
	w := workload{
		selector: s.Spec.Selector, seen: s.Status.ObservedGeneration >= s.Generation, want: replicas(s.Spec.Replicas),
		newest: s.Status.UpdatedReplicas, former: s.Status.Replicas - s.Status.UpdatedReplicas,
	}
	r := s.Spec.UpdateStrategy.RollingUpdate
	if s.Spec.UpdateStrategy.Type == appsv1.OnDeleteStatefulSetStrategyType || r != nil && r.Partition != nil && *r.Partition > 0 {
		w.newest, w.former = s.Status.Replicas, 0 // people change its pods themselves
	}
	return w, nil
}

func daemonSet(ctx context.Context, api kubernetes.Interface, namespace, name string) (workload, error) {
	d, err := api.AppsV1().DaemonSets(namespace).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return workload{}, err
	}
	w := workload{
		selector: d.Spec.Selector, seen: d.Status.ObservedGeneration >= d.Generation, want: d.Status.DesiredNumberScheduled, everywhere: true,
		newest: d.Status.UpdatedNumberScheduled, former: d.Status.CurrentNumberScheduled - d.Status.UpdatedNumberScheduled,
	}
	if d.Spec.UpdateStrategy.Type == appsv1.OnDeleteDaemonSetStrategyType {
		w.newest, w.former = d.Status.CurrentNumberScheduled, 0
	}
	return w, nil
}

func replicas(n *int32) int32 {
	if n == nil {
		return 1
	}
	return *n
}

func available(ctx context.Context, e *engine.Env, read reader, namespace, name string) error {
	w, err := read(ctx, e.Kube, namespace, name)
	if err != nil {
		return err
	}
	pods, err := e.Kube.CoreV1().Pods(namespace).List(ctx, metav1.ListOptions{LabelSelector: metav1.FormatLabelSelector(w.selector)})
	if err != nil {
		return err
	}
	nodes, err := e.Kube.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	ready, strangers := map[string]bool{}, map[string]bool{}
	without := func(node string) bool { return e.Cluster.Hosts[node].Down() || e.Skipped(node) || strangers[node] }
	for _, n := range nodes.Items {
		_, known := e.Cluster.Hosts[n.Name]
		strangers[n.Name] = !known && kube.Silent(n) // No run can repair it.
		// A node stays Ready for a while after its host has failed.
		ready[n.Name] = kube.NodeReady(&n) == nil && (!without(n.Name) || e.Cluster.Hosts[n.Name].Condition == cluster.NoSSH)
	}
	return w.rolledOut(pods.Items, ready, without)
}

// hopeless tells of a pod whose container will never start as it is: nothing pulls its image.
func hopeless(ctx context.Context, api kubernetes.Interface, read reader, namespace, name string) error {
	for _, p := range podsOf(ctx, api, read, namespace, name) {
		if err := lacksImage(p); err != nil {
			return err
		}
	}
	return nil
}

func lacksImage(p corev1.Pod) error {
	for _, c := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
		switch wait := c.State.Waiting; {
		case wait == nil:
		case wait.Reason == "InvalidImageName":
			return fmt.Errorf("%q is not a valid image name", c.Image)
		case wait.Reason == "ErrImageNeverPull":
			return fmt.Errorf("image %q is not on %s, and the pod's imagePullPolicy is Never", c.Image, p.Spec.NodeName)
		}
	}
	return nil
}

// troubledPod is the pod that a wait for a workload names on its second line. The zero value names none.
type troubledPod struct{ title, why string }

func (p troubledPod) Error() string {
	if p.why == "" {
		return ""
	}
	return "\n" + p.title + ": " + p.why
}

// errAwaitsEviction prolongs a wait, because Kubernetes leaves pods on an unreachable node for five minutes by default.
var errAwaitsEviction = errors.New("Kubernetes has not yet evicted the pods on unavailable nodes")

// rolledOut: every wanted pod is ready, on a node that is. The controller's own word will not do: a Deployment is available
// with a pod less, which of one is none. A pod on a host that this run goes without is not waited for; one must be ready
// in any case. The error tells what keeps the first pod that is not.
func (w workload) rolledOut(pods []corev1.Pod, readyNodes map[string]bool, without func(node string) bool) error {
	good, lost, trouble, serves := int32(0), int32(0), troubledPod{}, false
	stranded := 0 // lost pods that Kubernetes will evict
	for _, p := range pods {
		why := podTrouble(p)
		works := why == "" && readyNodes[p.Spec.NodeName] && p.Status.Phase == corev1.PodRunning && p.DeletionTimestamp == nil
		switch serves = serves || works; {
		case without(p.Spec.NodeName): // also one that is being deleted there for good
			lost++
			if p.DeletionTimestamp == nil && !w.everywhere {
				stranded++
			}
		case p.DeletionTimestamp != nil:
		case why != "" && trouble.why == "":
			trouble = troubledPod{podTitle(p), why}
		case works:
			good++
		case why == "" && trouble.why == "" && !readyNodes[p.Spec.NodeName]:
			trouble = troubledPod{podTitle(p), "its node is not ready"}
		}
	}
	steps := int(max(w.want-w.newest, 0)+w.former+max(w.want-good, 0)) + stranded
	switch {
	case !w.seen:
		return errors.New("the workload's controller has not processed the change yet")
	case w.want == 0 || w.everywhere && w.want <= lost:
		return nil
	case w.newest < w.want-lost:
		return health.Remaining(steps, fmt.Errorf("%d of %d pods are updated%w", w.newest, w.want, trouble))
	case w.former > lost:
		return health.Remaining(steps, fmt.Errorf("old pods still running: %d%w", w.former, trouble))
	case !serves && stranded > 0 && trouble.why == "":
		return health.Remaining(steps, fmt.Errorf("0 of %d pods ready: %w", w.want, errAwaitsEviction))
	case good < w.want-lost || !serves:
		return health.Remaining(steps, fmt.Errorf("%d of %d pods ready%w", good, w.want, trouble))
	}
	return nil
}

// finished returns nil when a job has done its work.
func finished(ctx context.Context, api kubernetes.Interface, namespace, name string) error {
	j, err := api.BatchV1().Jobs(namespace).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return err
	}
	for _, c := range j.Status.Conditions {
		if c.Type == batchv1.JobComplete && c.Status == corev1.ConditionTrue {
			return nil
		}
	}
	return errors.New("the Job has not succeeded")
}

// failed tells why a job will not do its work any more.
func failed(ctx context.Context, e *engine.Env, namespace, name string) error {
	j, err := e.Kube.BatchV1().Jobs(namespace).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return nil // it is asked for again
	}
	for _, c := range j.Status.Conditions {
		if c.Type == batchv1.JobFailed && c.Status == corev1.ConditionTrue {
			return remedy.With(fmt.Errorf("job %s/%s has failed: %s", namespace, name, c.Reason+": "+c.Message),
				remedy.Do("read the Job's log").Run("clusterctl", "kubectl", e.Cluster.Spec.Path, "--", "logs", "-n", namespace, "job/"+name))
		}
	}
	return nil
}

// lastWarning is the newest warning of a pod's events, such as what its probe said; empty: there is none.
func lastWarning(ctx context.Context, api kubernetes.Interface, p corev1.Pod, known string) string {
	events, err := api.CoreV1().Events(p.Namespace).List(ctx, metav1.ListOptions{FieldSelector: "type=Warning,involvedObject.uid=" + string(p.UID)})
	if err != nil || len(events.Items) == 0 {
		return ""
	}
	newest := slices.MaxFunc(events.Items, func(a, b corev1.Event) int { return a.LastTimestamp.Compare(b.LastTimestamp.Time) })
	if strings.Contains(known, newest.Message) {
		return ""
	}
	return newest.Message
}

// podTrouble is what keeps a pod from being ready: a container that waits, or the condition that says
// most. Empty: nothing does.
func podTrouble(p corev1.Pod) string {
	for _, c := range append(p.Status.InitContainerStatuses, p.Status.ContainerStatuses...) {
		if w := c.State.Waiting; w != nil {
			return strings.TrimSuffix(fmt.Sprintf("container %s is waiting: %s: %s", c.Name, w.Reason, w.Message), ": ")
		}
		if end := c.State.Terminated; end != nil && end.ExitCode != 0 {
			return strings.TrimSuffix(fmt.Sprintf("container %s exited with code %d: %s: %s", c.Name, end.ExitCode, end.Reason, end.Message), ": ")
		}
	}
	for _, kind := range []corev1.PodConditionType{corev1.PodScheduled, corev1.PodReady} {
		for _, c := range p.Status.Conditions {
			if c.Type == kind && c.Status != corev1.ConditionTrue {
				return strings.TrimSuffix(c.Reason+": "+c.Message, ": ")
			}
		}
	}
	return ""
}
