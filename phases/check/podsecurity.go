package check

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/pod-security-admission/api"
	"k8s.io/pod-security-admission/policy"

	"clusterctl/components/kubernetes"
	"clusterctl/phases/engine"
	"clusterctl/phases/finding"
	"clusterctl/phases/kube"
	"clusterctl/phases/plan"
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
	judge, err := policy.NewEvaluator(policy.DefaultChecks(), nil)
	if err != nil {
		return nil
	}
	ctx, cancel := timescale.WithTimeout(ctx, readinessTimeout)
	defer cancel()
	refused := func(p *corev1.Pod, level api.Level) string {
		at := api.LevelVersion{Level: level, Version: api.LatestVersion()}
		result := policy.AggregateCheckResults(judge.EvaluatePod(at, &p.ObjectMeta, &p.Spec))
		return result.ForbiddenDetail()
	}
	wanted, complies := api.Level(e.Cluster.Spec.Spec.Kubernetes.PodSecurity), api.LevelBaseline
	first, ends, namespaces := "", false, []string(nil)
	err = remadePods(ctx, e, func(p *corev1.Pod) {
		why := refused(p, wanted)
		if why == "" {
			return
		}
		if first == "" {
			first = fmt.Sprintf("%s/%s: %s", p.Namespace, p.Name, why)
		}
		if refused(p, complies) != "" {
			complies = api.LevelPrivileged
		}
		ends = ends || moves && metav1.GetControllerOf(p).Kind != "DaemonSet"
		namespaces = append(namespaces, p.Namespace)
	})
	if err != nil {
		return unchecked("", "whether running pods pass Pod Security admission", err)
	}
	if first == "" {
		return nil
	}
	slices.Sort(namespaces)
	found := finding.Finding{Check: "pod-security", Severity: finding.SeverityWarning,
		Message: fmt.Sprintf("existing pods (%d in total) violate the Pod Security level %q (spec.kubernetes.podSecurity) and would be rejected if recreated; one example is %s", len(namespaces), wanted, first),
		Remedy: remedy.Textf("make the pods compliant, or relax the Pod Security level of their namespaces: clusterctl kubectl %s -- label namespace %s %s=%s",
			e.Cluster.Spec.Path, slices.Compact(namespaces), api.EnforceLevelLabel, complies)}
	if ends {
		found.Severity = finding.SeverityError
		found.Message += "; the planned node drains would evict these pods"
	}
	return []finding.Finding{found}
}

// remadePods are those that a controller makes again when they end, in namespaces that go by the API servers' level.
func remadePods(ctx context.Context, e *engine.Env, visit func(*corev1.Pod)) error {
	namespaces, err := e.Kube.CoreV1().Namespaces().List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	own := map[string]bool{metav1.NamespaceSystem: true}
	for _, n := range namespaces.Items {
		if _, said := n.Labels[api.EnforceLevelLabel]; said {
			own[n.Name] = true
		}
	}
	exempt := e.Cluster.Spec.Spec.Kubernetes.PodSecurityExemptions
	return kube.EachPod(ctx, e.Kube, metav1.NamespaceAll, metav1.ListOptions{}, func(p *corev1.Pod) {
		if class := p.Spec.RuntimeClassName; slices.Contains(exempt.Namespaces, p.Namespace) || class != nil && slices.Contains(exempt.RuntimeClasses, *class) {
			return
		}
		if owner := metav1.GetControllerOf(p); !own[p.Namespace] && owner != nil && owner.Kind != "Node" && !kube.PodEnded(p) {
			visit(p)
		}
	})
}
