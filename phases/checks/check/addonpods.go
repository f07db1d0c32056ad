package check

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/pod-security-admission/api"
	"k8s.io/pod-security-admission/policy"

	"clusterctl/components/resource"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// addonPods warns about workloads and hooks of the spec's add-ons whose pods Pod Security admission would reject.
func addonPods(ctx context.Context, in Input) ([]finding.Finding, error) {
	evaluator, err := policy.NewEvaluator(policy.DefaultChecks(), nil)
	if err != nil {
		return nil, err
	}
	var out []finding.Finding
	for _, a := range in.Cluster.OurAddons() {
		for _, r := range a.Objects {
			if hook, ok := r.(resource.Hook); ok {
				r = hook.Object
			}
			m, ok := r.(resource.Manifest)
			if !ok || !a.Own || m.Object.GetNamespace() == metav1.NamespaceSystem { // exempt from admission
				continue
			}
			pod, ok := podTemplate(m.Object)
			if !ok {
				continue
			}
			evaluate := func(level api.Level) policy.AggregateCheckResult {
				return policy.AggregateCheckResults(evaluator.EvaluatePod(api.LevelVersion{Level: level, Version: api.LatestVersion()}, &pod.ObjectMeta, &pod.Spec))
			}
			level, needed := enforcedLevel(ctx, in, m.Object.GetNamespace()), api.LevelPrivileged
			if evaluate(api.LevelBaseline).Allowed {
				needed = api.LevelBaseline
			}
			if result := evaluate(level); !result.Allowed {
				out = append(out, finding.Finding{Check: "pod-security", Severity: finding.SeverityWarning,
					Message: fmt.Sprintf("the pods of %s in add-on %q violate the Pod Security level %q (%s)", m.Title(), a.Title, level, result.ForbiddenReason()),
					Remedy:  podSecurityRemedy(in.Cluster.Spec.Spec.Addons, a.Title, m.Object.GetNamespace(), needed)})
			}
		}
	}
	return out, nil
}

// podSecurityRemedy says how to set the level of a namespace. An add-on's podSecurity applies only to its own namespace.
func podSecurityRemedy(addons spec.Addons, name, namespace string, level api.Level) remedy.Steps {
	own := metav1.NamespaceDefault
	for _, m := range addons.Manifests {
		if m.Name == name {
			own = m.Namespace
		}
	}
	for _, c := range addons.Charts {
		if c.Name == name {
			own = c.Namespace
		}
	}
	if own == namespace {
		return remedy.Do("make the pods compliant, or set podSecurity: %s on the add-on", level)
	}
	return remedy.Do("make the pods compliant, or define the Namespace %q in spec.addons.manifests with the label %s=%s", namespace, api.EnforceLevelLabel, level)
}

// podTemplate returns the pod that a built-in workload creates.
func podTemplate(o *unstructured.Unstructured) (pod corev1.PodTemplateSpec, ok bool) {
	var path []string
	switch o.GroupVersionKind().GroupKind().String() {
	case "Pod":
	case "Deployment.apps", "StatefulSet.apps", "DaemonSet.apps", "ReplicaSet.apps", "Job.batch", "ReplicationController":
		path = []string{"spec", "template"}
	case "CronJob.batch":
		path = []string{"spec", "jobTemplate", "spec", "template"}
	default:
		return pod, false
	}
	fields, ok, _ := unstructured.NestedMap(o.Object, path...) // the API server reports a malformed template
	return pod, ok && runtime.DefaultUnstructuredConverter.FromUnstructured(fields, &pod) == nil
}

// enforcedLevel returns the level of a namespace after the run: the planned label, the live label, or the cluster default.
func enforcedLevel(ctx context.Context, in Input, namespace string) api.Level {
	for _, a := range in.Cluster.OurAddons() {
		for _, r := range a.Objects {
			if m, ok := r.(resource.Manifest); ok && m.Key().Name == "Namespace//"+namespace && m.Object.GetLabels()[api.EnforceLevelLabel] != "" {
				return api.Level(m.Object.GetLabels()[api.EnforceLevelLabel])
			}
		}
	}
	if cluster.APIServerRuns(in.Cluster, in.Cluster.Facts) {
		if live, err := in.Kube.CoreV1().Namespaces().Get(ctx, namespace, metav1.GetOptions{}); err == nil && live.Labels[api.EnforceLevelLabel] != "" {
			return api.Level(live.Labels[api.EnforceLevelLabel])
		}
	}
	return api.Level(in.Cluster.Spec.Spec.Kubernetes.PodSecurity)
}
