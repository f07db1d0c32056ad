package drain

import (
	"cmp"
	"fmt"
	"math"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"clusterctl/phases/clients/kube"
	"clusterctl/provision/prose"
)

// GracePeriod returns how long a pod may take to terminate after a deletion that sets no limit.
func GracePeriod(p *corev1.Pod) time.Duration {
	seconds := ptr.Deref(cmp.Or(p.DeletionGracePeriodSeconds, p.Spec.TerminationGracePeriodSeconds), corev1.DefaultTerminationGracePeriodSeconds)
	return time.Duration(min(seconds, math.MaxInt32)) * time.Second // A pod can ask for more than a Duration holds.
}

// exceeds reports whether a limit shortens a pod's grace period. Zero is no limit.
func exceeds(p *corev1.Pod, limit time.Duration) bool { return limit > 0 && GracePeriod(p) > limit }

// deleteOptions select exactly this pod, and limit its grace period.
func deleteOptions(p *corev1.Pod, limit time.Duration) metav1.DeleteOptions {
	options := kube.Only(p.UID)
	if exceeds(p, limit) {
		options.GracePeriodSeconds = new(int64(limit.Seconds()))
	}
	return options
}

// graceEnd returns when the grace period of an evicted pod is over. The pod may have been listed before its eviction.
func (d *drainer) graceEnd(p *corev1.Pod) time.Time {
	shortened := exceeds(p, d.MaxGrace)
	if p.DeletionTimestamp != nil && !shortened {
		return p.DeletionTimestamp.Time
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.graceEnds[idOf(p)].IsZero() {
		period := GracePeriod(p)
		if shortened {
			period = d.MaxGrace
		}
		d.graceEnds[idOf(p)] = time.Now().Add(period)
	}
	return d.graceEnds[idOf(p)]
}

// interrupted returns the error of Options.Interrupt, if any, with the pods that are still terminating. It is not a
// *StuckError, so no policy deletes the pods or returns the node to service.
func (d *drainer) interrupted(stuck *StuckError) error {
	if d.Interrupt == nil {
		return nil
	}
	err := d.Interrupt()
	if err == nil {
		return nil
	}
	var names []string
	for _, p := range stuck.Pods {
		names = append(names, p.Namespace+"/"+p.Name)
	}
	return fmt.Errorf("the node stays cordoned while these pods terminate, at the latest at %s (%s): %w", stuck.ends.UTC().Format(time.RFC3339), prose.Few(names), err)
}
