package cloudcontroller

import (
	"cmp"
	"crypto/sha256"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/ptr"

	"clusterctl/components"
	"clusterctl/components/release"
	"clusterctl/provision/spec"
)

// foreignName is that of all objects of a controller in an image.
const foreignName = "cloud-controller-manager"

// gceConfigDir holds the controller's configuration in its pod.
const gceConfigDir = "/etc/cloud"

// gceImage returns the pinned image. A cloud controller manager may be one minor version older than the API server, but
// not newer.
func gceImage(kubernetes string) string {
	const repository = "registry.k8s.io/cloud-provider-gcp/cloud-controller-manager"
	switch {
	case release.Before(kubernetes, 35):
		return repository + ":v34.0.0"
	case release.Before(kubernetes, 36):
		return repository + ":v35.0.0"
	case release.Before(kubernetes, 38):
		return repository + ":v36.0.7"
	}
	return repository + ":v37.0.1"
}

// gceConfig is the controller's configuration file (cloud-provider-gcp, providers/gce, ConfigGlobal). Without multizone,
// the controller leaves the nodes of other zones out of load balancers.
func gceConfig(c *spec.Cluster) string {
	g, name := c.Spec.Provider.GCP, c.Metadata.Name
	return fmt.Sprintf("[global]\nproject-id = %q\nnetwork-name = %q\nsubnetwork-name = %q\nnode-tags = %[4]q\nnode-instance-prefix = %[4]q\nmultizone = true\n",
		g.Project, cmp.Or(g.Network.Name, name), cmp.Or(g.Network.Subnetwork, name), name)
}

// imageObjects runs Google's controller on every control plane.
func imageObjects(c *spec.Cluster, foreign *spec.CloudController) []runtime.Object {
	meta := metav1.ObjectMeta{Name: foreignName, Namespace: metav1.NamespaceSystem, Labels: map[string]string{"k8s-app": foreignName}}
	subject := rbacv1.Subject{Kind: "ServiceAccount", Name: foreignName, Namespace: metav1.NamespaceSystem}
	config := gceConfig(c)
	out := []runtime.Object{
		&corev1.ServiceAccount{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "ServiceAccount"}, ObjectMeta: meta},
		&corev1.ConfigMap{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "ConfigMap"}, ObjectMeta: meta, Data: map[string]string{"gce.conf": config}},
	}
	// The controller creates the ConfigMap ingress-uid, whose content names its cloud resources.
	out = append(out, access("clusterctl:"+foreignName, subject, append(rules(), foreignRules()...), rule("", []string{"configmaps"}, []string{"create"}))...)
	pod := metav1.ObjectMeta{Labels: meta.Labels, Annotations: map[string]string{"clusterctl/config": fmt.Sprintf("%x", sha256.Sum256([]byte(config)))}}
	return append(out, &appsv1.DaemonSet{
		TypeMeta: metav1.TypeMeta{APIVersion: "apps/v1", Kind: "DaemonSet"}, ObjectMeta: meta,
		Spec: appsv1.DaemonSetSpec{
			Selector: &metav1.LabelSelector{MatchLabels: meta.Labels},
			Template: corev1.PodTemplateSpec{ObjectMeta: pod, Spec: foreignPod(c, foreign)},
		},
	})
}

// foreignRules are what controllers of other clouds ask for besides. Secrets are not among it: a controller
// that keeps credentials there comes with a manifest, which says which.
func foreignRules() []rbacv1.PolicyRule {
	return []rbacv1.PolicyRule{
		rule("", []string{"services"}, []string{"update", "patch"}),
		rule("", []string{"endpoints"}, []string{"get", "list", "watch"}),
		rule("discovery.k8s.io", []string{"endpointslices"}, []string{"get", "list", "watch"}),
		rule("", []string{"configmaps"}, []string{"get", "list", "watch"}),
	}
}

// foreignPod has the host's network, since it must run before there is another, and goes to the API server
// of its own host.
func foreignPod(c *spec.Cluster, foreign *spec.CloudController) corev1.PodSpec {
	own := map[string]string{
		"cloud-provider": "gce", "cluster-name": c.Metadata.Name, "leader-elect": "true", "bind-address": "127.0.0.1",
		"use-service-account-credentials": "false", "authentication-skip-lookup": "true",
		"cloud-config": gceConfigDir + "/gce.conf", "configure-cloud-routes": "false",
		// kube-controller-manager assigns pod ranges. The controller's own IPAM exits unless it assigns them.
		"controllers": "*,-node-ipam-controller,-node-route-controller",
	}
	return corev1.PodSpec{
		HostNetwork: true, DNSPolicy: corev1.DNSDefault, PriorityClassName: "system-node-critical", ServiceAccountName: foreignName,
		NodeSelector: map[string]string{"node-role.kubernetes.io/control-plane": ""},
		Tolerations: []corev1.Toleration{
			{Key: Uninitialised, Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoSchedule},
			{Key: "node-role.kubernetes.io/control-plane", Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoSchedule},
			{Key: corev1.TaintNodeNotReady, Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoSchedule},
		},
		Volumes: []corev1.Volume{{Name: "config", VolumeSource: corev1.VolumeSource{
			ConfigMap: &corev1.ConfigMapVolumeSource{LocalObjectReference: corev1.LocalObjectReference{Name: foreignName}},
		}}},
		Containers: []corev1.Container{{
			Name: foreignName, Image: cmp.Or(foreign.Image, gceImage(c.Spec.Kubernetes.Version)), Args: components.Flags(own, foreign.Args),
			VolumeMounts: []corev1.VolumeMount{{Name: "config", MountPath: gceConfigDir, ReadOnly: true}},
			Env: append([]corev1.EnvVar{
				{Name: "KUBERNETES_SERVICE_HOST", Value: "127.0.0.1"},
				{Name: "KUBERNETES_SERVICE_PORT", Value: "6443"},
			}, components.CloudAPIProxy(c.Spec)...),
			Resources:       corev1.ResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("100m"), corev1.ResourceMemory: resource.MustParse("64Mi")}},
			SecurityContext: &corev1.SecurityContext{AllowPrivilegeEscalation: ptr.To(false), Capabilities: &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}}},
		}},
	}
}
