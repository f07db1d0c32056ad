package spec

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"
)

// checkStaticPodSpec rejects pods that the kubelet would drop. The kubelet's own validation is not available as a
// library, so a rollout also waits until the pod runs.
func checkStaticPodSpec(pod corev1.Pod) error {
	if field := apiReference(pod.Spec); field != "" {
		return fmt.Errorf("a static pod cannot use a ServiceAccount, ConfigMap, Secret, PersistentVolumeClaim or any other API object, but %s refers to one", field)
	}
	if pod.Namespace != "" && len(validation.IsDNS1123Label(pod.Namespace)) > 0 {
		return fmt.Errorf("invalid Pod: metadata.namespace must be a DNS label, got %q", pod.Namespace)
	}
	if len(pod.Spec.EphemeralContainers) > 0 {
		return fmt.Errorf("invalid Pod: %s cannot be created with ephemeral containers", pod.Name)
	}
	var volumes, containers []string
	for _, v := range pod.Spec.Volumes {
		if len(validation.IsDNS1123Label(v.Name)) > 0 || slices.Contains(volumes, v.Name) {
			return fmt.Errorf("invalid Pod: the name of a volume must be a unique DNS label, got %q", v.Name)
		}
		volumes = append(volumes, v.Name)
	}
	for _, c := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
		if len(validation.IsDNS1123Label(c.Name)) > 0 || slices.Contains(containers, c.Name) {
			return fmt.Errorf("invalid Pod: the name of a container must be a unique DNS label, got %q", c.Name)
		}
		containers = append(containers, c.Name)
		for _, m := range c.VolumeMounts {
			if !slices.Contains(volumes, m.Name) {
				return fmt.Errorf("invalid Pod: container %s mounts the volume %q, which is not defined", c.Name, m.Name)
			}
		}
		for name, limit := range c.Resources.Limits {
			if limit.Cmp(c.Resources.Requests[name]) < 0 {
				return fmt.Errorf("invalid Pod: a resource request of container %s exceeds its limit", c.Name)
			}
		}
	}
	return nil
}

// apiReference names the first part of a pod that needs an object from the API, or returns "".
func apiReference(pod corev1.PodSpec) string {
	switch {
	case pod.ServiceAccountName != "" || pod.DeprecatedServiceAccount != "":
		return "serviceAccountName"
	case len(pod.ImagePullSecrets) > 0:
		return "imagePullSecrets"
	case len(pod.ResourceClaims) > 0:
		return "resourceClaims"
	}
	for _, c := range slices.Concat(pod.InitContainers, pod.Containers) {
		if len(c.EnvFrom) > 0 {
			return "envFrom of container " + c.Name
		}
		for _, env := range c.Env {
			if from := env.ValueFrom; from != nil && (from.ConfigMapKeyRef != nil || from.SecretKeyRef != nil) {
				return "the variable " + env.Name + " of container " + c.Name
			}
		}
	}
	for _, v := range pod.Volumes {
		if usesAPIObject(v) {
			return "the volume " + v.Name
		}
	}
	return ""
}

func usesAPIObject(v corev1.Volume) bool {
	if v.Projected != nil {
		return slices.ContainsFunc(v.Projected.Sources, func(s corev1.VolumeProjection) bool { return s.DownwardAPI == nil })
	}
	return v.ConfigMap != nil || v.Secret != nil || v.PersistentVolumeClaim != nil || v.Ephemeral != nil || v.CSI != nil ||
		v.ISCSI != nil && v.ISCSI.SecretRef != nil
}
