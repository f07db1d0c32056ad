package addon

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	quantity "k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"clusterctl/components/resource"
	"clusterctl/provision/spec"
)

// podFields gives the field of spec.addons.pods for each workload, by its add-on's title and its kind.
var podFields = map[[2]string]string{
	{"cluster DNS", "Deployment"}: "dns", {"DNS cache", "DaemonSet"}: "dnsCache", {"metrics-server", "Deployment"}: "metrics",
	{"local-path storage", "Deployment"}: "storage", {cloudStorageTitle, "Deployment"}: "storage", {"traefik", "DaemonSet"}: "ingress",
	{"MetalLB", "Deployment"}: "loadBalancer", {"MetalLB", "DaemonSet"}: "loadBalancerSpeaker",
}

// applyPodSettings gives the workloads of the bundled add-ons the resources and the placement of the spec.
func applyPodSettings(c *spec.Cluster, addons []Addon) error {
	settings := c.Spec.Addons.PodSettingsOf()
	for n, a := range addons {
		for i, o := range a.Objects {
			m, ok := o.(resource.Manifest)
			if !ok || podFields[[2]string{a.Title, m.Object.GetKind()}] == "" {
				continue
			}
			field := podFields[[2]string{a.Title, m.Object.GetKind()}]
			if s := settings[field]; s != nil {
				var err error
				if m, err = withPodSettings(m, *s); err != nil {
					return fmt.Errorf("spec.addons.pods.%s: %w", field, err)
				}
				addons[n].Planes = a.Planes && len(s.NodeSelector) == 0
			}
			m.PodSettings = "spec.addons.pods." + field
			a.Objects[i] = m
		}
	}
	return nil
}

// withPodSettings changes only the fields that the settings name, so that the others keep their form.
func withPodSettings(m resource.Manifest, s spec.PodSettings) (resource.Manifest, error) {
	object, path := m.Object.DeepCopy().Object, []string{"spec", "template", "spec"}
	fields, _, err := unstructured.NestedMap(object, path...)
	if err != nil {
		return m, err
	}
	var pod corev1.PodSpec
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(fields, &pod); err != nil {
		return m, err
	}
	mergeResources(&pod.Containers[0].Resources, s.Resources)
	if len(s.NodeSelector) > 0 {
		pod.NodeSelector = s.NodeSelector
	}
	for _, t := range s.Tolerations {
		operator := corev1.TolerationOpEqual
		if t.Value == "" {
			operator = corev1.TolerationOpExists
		}
		pod.Tolerations = append(pod.Tolerations, corev1.Toleration{Key: t.Key, Operator: operator, Value: t.Value, Effect: corev1.TaintEffect(t.Effect)})
	}
	changed, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&pod)
	if err != nil {
		return m, err
	}
	for _, name := range []string{"nodeSelector", "tolerations"} {
		if changed[name] != nil {
			fields[name] = changed[name]
		}
	}
	mainContainer(fields)["resources"] = mainContainer(changed)["resources"]
	if err := unstructured.SetNestedMap(object, fields, path...); err != nil {
		return m, err
	}
	return resource.ManifestOf(object)
}

func mainContainer(pod map[string]any) map[string]any {
	return pod["containers"].([]any)[0].(map[string]any)
}

// mergeResources adjusts a default that would make the result invalid. Validation has parsed the quantities.
func mergeResources(to *corev1.ResourceRequirements, from spec.PodResources) {
	merge := func(list *corev1.ResourceList, texts map[string]string) {
		for name, text := range texts {
			if *list == nil {
				*list = corev1.ResourceList{}
			}
			(*list)[corev1.ResourceName(name)], _ = quantity.ParseQuantity(text)
		}
	}
	merge(&to.Requests, from.Requests)
	merge(&to.Limits, from.Limits)
	for name, limit := range to.Limits {
		switch request := to.Requests[name]; {
		case request.Cmp(limit) <= 0:
		case from.Limits[string(name)] == "":
			to.Limits[name] = request
		default:
			to.Requests[name] = limit
		}
	}
}
