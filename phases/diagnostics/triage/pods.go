package triage

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"

	"clusterctl/provision/prose"
	"clusterctl/provision/remedy"
)

// object finds what was asked about, and what belongs to it.
func (p *path) object(ctx context.Context) (string, error) {
	var err error
	if p.all, err = read(ctx, p.API, p.Namespace, func(*metav1.ObjectMeta, *corev1.PodSpec) {}); err != nil {
		return "", err
	}
	if names := p.all.names(p.Kind); !slices.Contains(names, p.Name) {
		return "", p.missing(ctx, names)
	}
	switch p.Kind {
	case "pod":
		i := slices.IndexFunc(p.all.Pods, func(o corev1.Pod) bool { return o.Name == p.Name })
		if p.all.Pods[i].Status.Phase == corev1.PodSucceeded {
			return "it has completed", nil
		}
		p.pods = p.all.Pods[i : i+1]
		p.reachedBy(p.pods[0].Labels)
	case "service":
		i := slices.IndexFunc(p.all.Services, func(o corev1.Service) bool { return o.Name == p.Name })
		p.behind(p.all.Services[i])
	case "ingress":
		for i := range p.all.Ingresses {
			if p.all.Ingresses[i].Name == p.Name {
				p.ingress = &p.all.Ingresses[i]
			}
		}
	default:
		i := slices.IndexFunc(p.all.Workloads, func(w Workload) bool { return w.Kind == p.Kind && w.Name == p.Name })
		p.makers = p.all.Workloads[i : i+1]
		p.pods = p.all.podsOf(p.makers[0])
		p.reachedBy(p.makers[0].Template.Labels)
	}
	return "it exists", nil
}

// reachedBy finds the Services for pods with these labels.
func (p *path) reachedBy(of map[string]string) {
	for _, s := range p.all.Services {
		if selects(s, of) {
			p.services = append(p.services, s)
		}
	}
}

// behind adds a Service, and finds its pods and what makes them.
func (p *path) behind(s corev1.Service) {
	p.services = append(p.services, s)
	for _, pod := range p.all.Pods {
		known := slices.ContainsFunc(p.pods, func(k corev1.Pod) bool { return k.Name == pod.Name })
		if !known && selects(s, pod.Labels) && active(pod) {
			p.pods = append(p.pods, pod)
		}
	}
	for _, w := range p.all.Workloads {
		known := slices.ContainsFunc(p.makers, func(k Workload) bool { return k.ref() == w.ref() })
		if !known && selects(s, w.Template.Labels) {
			p.makers = append(p.makers, w)
		}
	}
}

// missing says that the object does not exist, and what does: these are the names of its kind in the namespace.
func (p *path) missing(ctx context.Context, names []string) error {
	_, err := p.API.CoreV1().Namespaces().Get(ctx, p.Namespace, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return faultf(itself, remedy.Do("list the namespaces").Run("clusterctl", "kubectl", p.Spec, "--", "get", "namespaces"),
			"there is no namespace %s", p.Namespace)
	}
	if err != nil {
		return err
	}
	text := fmt.Sprintf("there is no %s %s in namespace %s", p.Kind, p.Name, p.Namespace)
	if len(names) > 0 {
		slices.SortStableFunc(names, func(a, b string) int {
			return cmp.Compare(likeness(b, p.Name), likeness(a, p.Name))
		})
		text += " (available: " + prose.Few(names) + ")"
	}
	return faultf(itself,
		remedy.Do("search all namespaces").Run("clusterctl", "kubectl", p.Spec, "--", "get", p.Kind, "-A"), "%s", text)
}

// likeness is how many characters two names begin and end with in common.
func likeness(a, b string) int {
	n := 0
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	a, b = a[n:], b[n:]
	for len(a) > 0 && len(b) > 0 && a[len(a)-1] == b[len(b)-1] {
		a, b, n = a[:len(a)-1], b[:len(b)-1], n+1
	}
	return n
}

// made: the pods that are wanted are there.
func (p *path) made(ctx context.Context) (string, error) {
	for _, w := range p.makers {
		if w.Wanted == 0 && len(p.pods) > 0 {
			continue // others serve in its place
		}
		if err := p.refused(ctx, w); err != nil {
			return "", err
		}
	}
	for _, s := range p.services {
		if len(s.Spec.Selector) > 0 && !p.all.hasPods(s) {
			return "", p.selectsNone(s)
		}
	}
	return count(len(p.pods), "pod"), nil
}

// hasPods reports whether a Service selects pods, or those that a workload makes once it may.
func (o Objects) hasPods(s corev1.Service) bool {
	return slices.ContainsFunc(o.podsIn(s.Namespace), func(p corev1.Pod) bool {
		return active(p) && selects(s, p.Labels)
	}) || slices.ContainsFunc(o.Workloads, func(w Workload) bool {
		return w.Namespace == s.Namespace && selects(s, w.Template.Labels)
	})
}

func (p *path) selectsNone(s corev1.Service) error {
	return faultf(theService,
		remedy.Do("compare the selector with the pod labels").Run("clusterctl", "kubectl", p.Spec, "--", "get", "pods", "-n", s.Namespace, "--show-labels"),
		"Service %s has the selector %s, which matches no pod", s.Name, labels.FormatLabels(s.Spec.Selector))
}

// refused returns why a workload has less pods than it wants.
func (p *path) refused(ctx context.Context, w Workload) error {
	have := len(p.all.podsOf(w))
	switch {
	case w.Done, w.Failed != "" && have > 0:
		return nil // failed pods tell why themselves
	case w.Failed != "":
		return faultf(itself, p.describe(w.ref()), "%s has failed, and its pods are gone: %s", w.ref(), w.Failed)
	case w.Unseen:
		return faultf(controllers, p.status(),
			"the controller manager has not reconciled %s since it was changed", w.ref())
	case w.Wanted == 0:
		return p.idle(w)
	case have >= int(w.Wanted):
		return nil
	}
	e, err := p.lastEvent(ctx, w.Kind, w.Name, "FailedCreate")
	later := func(pod corev1.Pod) bool { return pod.CreationTimestamp.After(seenAt(e)) }
	switch {
	case err != nil:
		return err
	case w.Refused != "":
		return p.refusal(w, w.Refused)
	case e.Message != "" && !slices.ContainsFunc(p.all.podsOf(w), later):
		return p.refusal(w, e.Message)
	}
	for _, pod := range p.all.selected(w) {
		if pod.DeletionTimestamp != nil && (have == 0 || p.Now.Sub(pod.DeletionTimestamp.Time) > lasting) {
			return p.undead(w, pod)
		}
	}
	switch {
	case have == 0 && w.Paused:
		return faultf(itself, resume(p.Spec, w), "%s is paused, so it has not created any pods", w.ref())
	case have == 0:
		return faultf(controllers, p.status(),
			"the controller manager has created no pods for %s and reports no reason", w.ref())
	}
	return nil // a StatefulSet makes the next pod when the one before is ready
}

// resume has a paused deployment begin its rollout.
func resume(spec string, w Workload) remedy.Steps {
	return remedy.Do("resume the rollout").Run("clusterctl", "kubectl", spec, "--", "rollout", "resume", w.ref(), "-n", w.Namespace)
}

// undead: a pod is being deleted, and the next one is made when it is gone: it may run still, and hold its volume
// (Kubernetes, "Force Delete StatefulSet Pods").
func (p *path) undead(w Workload, pod corev1.Pod) error {
	text := fmt.Sprintf("%s cannot replace pod %s, which is still terminating on node %s (deletion deadline: %s)",
		w.ref(), pod.Name, pod.Spec.NodeName, pod.DeletionTimestamp.UTC().Format("2006-01-02 15:04:05 UTC"))
	if p.alive(pod) == nil {
		return faultf(kubelet, p.describe("pod/"+pod.Name), "%s", text)
	}
	return faultf(kubelet,
		remedy.Do("recover the node or, if it is permanently shut down, mark it out of service").Run("clusterctl", "kubectl", p.Spec, "--", "taint", "node", pod.Spec.NodeName, "node.kubernetes.io/out-of-service=nodeshutdown:NoExecute"),
		"node %s is not ready; %s", pod.Spec.NodeName, text)
}

// idle says why a workload wants no pods.
func (p *path) idle(w Workload) error {
	switch w.Kind {
	case "daemonset":
		return faultf(itself,
			remedy.Do("compare its node selector with nodes' labels").Run("clusterctl", "kubectl", p.Spec, "--", "get", "nodes", "--show-labels"),
			"%s matches no node", w.ref())
	case "job":
		return faultf(itself,
			remedy.Do("resume the Job").Run("clusterctl", "kubectl", p.Spec, "--", "patch", w.ref(), "-n", w.Namespace, "--patch", "{\"spec\":{\"suspend\":false}}"),
			"%s is suspended", w.ref())
	}
	return faultf(itself,
		remedy.Do("scale it up").Run("clusterctl", "kubectl", p.Spec, "--", "scale", w.ref(), "-n", w.Namespace, "--replicas=1"),
		"%s is scaled to 0 pods", w.ref())
}

// refusal reads why the API takes no more pods of a workload (Kubernetes, "Admission Control in Kubernetes").
func (p *path) refusal(w Workload, why string) error {
	says := func(part string) bool { return strings.Contains(why, part) }
	by, do := admission, p.describe(w.ref())
	switch {
	case says("exceeded quota: "), says("failed quota: "):
		by, do = quota, remedy.Do("check the quota usage").Run("clusterctl", "kubectl", p.Spec, "--", "describe", "quota", "-n", w.Namespace)
	case says("violates PodSecurity "):
		by = security
		do = remedy.Do("fix the listed violations, or allow privileged pods in the namespace").Run("clusterctl", "kubectl", p.Spec, "--", "label", "--overwrite", "namespace", w.Namespace, "pod-security.kubernetes.io/enforce=privileged")
	case says("error looking up service account "):
		by = itself
		do = remedy.Do("create the service account").Run("clusterctl", "kubectl", p.Spec, "--", "create", "serviceaccount", w.Template.Spec.ServiceAccountName, "-n", w.Namespace)
	case says("failed calling webhook "):
		by, do = webhook, remedy.Do("find the unavailable webhooks").Run("clusterctl", "doctor", p.Spec)
	case says("denied the request"):
		by = webhook
		do = remedy.Do("identify the webhook").Run("clusterctl", "kubectl", p.Spec, "--", "get", "validatingwebhookconfigurations,mutatingwebhookconfigurations")
	}
	return faultf(by, do, "the API server rejects pods of %s: %s", w.ref(), why)
}

// lastEvent returns the last event of an object with one of these reasons; without a message: there is none.
func (p *path) lastEvent(ctx context.Context, kind, name string, reasons ...string) (last corev1.Event, err error) {
	only := fields.OneTermEqualSelector("involvedObject.name", name).String()
	events, err := p.API.CoreV1().Events(p.Namespace).List(ctx, metav1.ListOptions{FieldSelector: only})
	if err != nil {
		return last, fmt.Errorf("cannot list events of %s %s: %w", kind, name, err)
	}
	for _, e := range events.Items {
		about := strings.EqualFold(e.InvolvedObject.Kind, kind) && e.InvolvedObject.Name == name
		if about && slices.Contains(reasons, e.Reason) && !seenAt(e).Before(seenAt(last)) {
			last = e
		}
	}
	return last, nil
}

// seenAt is when an event happened last: recorders of events.k8s.io/v1 write it elsewhere.
func seenAt(e corev1.Event) time.Time {
	if e.Series != nil {
		return e.Series.LastObservedTime.Time
	}
	if e.LastTimestamp.IsZero() {
		return e.EventTime.Time
	}
	return e.LastTimestamp.Time
}
