package check

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/pod-security-admission/api"

	"clusterctl/components/kubernetes"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// Irreplaceable names pods that the API would refuse when they are made again, since they do not comply with the level of Pod
// Security of namespaces that have none of their own: where the plan changes that level, and where it drains nodes, which
// would end them for good.
func Irreplaceable(ctx context.Context, e *engine.Env, planned []engine.Planned) []finding.Finding {
	moves, changes := movesPods(planned), false
	for s := range engine.Each(planned) {
		changes = changes || s.Verb == plan.Update && s.Key.Name == kubernetes.AdmissionPath
	}
	if !moves && !changes {
		return nil
	}
	return inadmissible(ctx, e, moves)
}

// podSecurity covers the evictions of a plan and those of a rolling reboot.
func podSecurity(ctx context.Context, in Input) []finding.Finding {
	if len(in.Drained) > 0 || displacesPods(in) {
		return inadmissible(ctx, in.Env, true)
	}
	return Irreplaceable(ctx, in.Env, in.Planned)
}

// inadmissible reports running pods that Pod Security would reject. They are errors if the run moves pods.
func inadmissible(ctx context.Context, e *engine.Env, moves bool) []finding.Finding {
	ctx, cancel := timescale.WithIdleTimeout(ctx, ReadinessTimeout)
	defer cancel()
	admission, err := e.PodSecurity(ctx)
	wanted, complies := admission.Level, api.LevelBaseline
	first, ends, namespaces := "", false, []string(nil)
	if err == nil {
		err = kube.EachPod(ctx, e.Kube, metav1.NamespaceAll, metav1.ListOptions{}, func(p *corev1.Pod) {
			why := admission.Violation(p, wanted)
			if why == "" {
				return
			}
			if first == "" {
				first = fmt.Sprintf("%s/%s: %s", p.Namespace, p.Name, why)
			}
			if admission.Violation(p, complies) != "" {
				complies = api.LevelPrivileged
			}
			ends = ends || moves && !kube.DaemonPod(p)
			namespaces = append(namespaces, p.Namespace)
		})
	}
	if err != nil {
		return Unchecked("", "whether running pods pass Pod Security admission", err)
	}
	if first == "" {
		return nil
	}
	slices.Sort(namespaces)
	found := finding.Finding{Check: "pod-security", Severity: finding.SeverityWarning,
		Message: fmt.Sprintf("existing pods (%d in total) violate the Pod Security level %q (spec.kubernetes.podSecurity) and would be rejected if recreated; one example is %s", len(namespaces), wanted, first),
		Remedy:  remedy.Do("make the pods compliant, or relax the Pod Security level of their namespaces").Run("clusterctl", "kubectl", e.Cluster.Spec.Path, "--", "label", "namespace").Args(slices.Compact(namespaces)...).Args(fmt.Sprintf("%s=%s", api.EnforceLevelLabel, complies))}
	if ends {
		found.Severity = finding.SeverityError
		found.Message += "; the planned node drains would evict these pods"
	}
	return []finding.Finding{found}
}
