package coredns

import (
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/provision/spec"
	"clusterctl/templates"
)

// cacheName is that of the cache's objects.
const cacheName = "coredns-cache"

// Cache gives what answers the pods of each host there. It listens on the host's own address, which kubelets tell their pods
// before that of cluster DNS: so it works in every way of serving services, and needs no further address. It
// answers its own host and pods alone.
func Cache(c *spec.Cluster) ([]resource.Resource, error) {
	corefile, err := templates.Render("corefile-cache.tmpl", struct {
		Pods, Cluster         string
		HealthPort, ReadyPort int
	}{strings.ReplaceAll(c.Spec.Network.PodCIDR, ",", " "), c.DNSAddress().String(), components.DNSCacheHealthPort, components.DNSCacheReadyPort})
	if err != nil {
		return nil, err
	}
	labels := map[string]string{"k8s-app": cacheName}
	meta := metav1.ObjectMeta{Name: cacheName, Namespace: Namespace, Labels: labels}
	return resource.Manifests(
		&corev1.ConfigMap{TypeMeta: typeMeta("v1", "ConfigMap"), ObjectMeta: meta, Data: map[string]string{"Corefile": string(corefile)}},
		&appsv1.DaemonSet{
			TypeMeta: typeMeta("apps/v1", "DaemonSet"), ObjectMeta: meta,
			Spec: appsv1.DaemonSetSpec{
				Selector: &metav1.LabelSelector{MatchLabels: labels},
				UpdateStrategy: appsv1.DaemonSetUpdateStrategy{
					Type: appsv1.RollingUpdateDaemonSetStrategyType, RollingUpdate: &appsv1.RollingUpdateDaemonSet{MaxUnavailable: ptr.To(intstr.FromString("10%"))},
				},
				Template: corev1.PodTemplateSpec{
					ObjectMeta: metav1.ObjectMeta{Labels: labels, Annotations: map[string]string{"clusterctl/corefile": resource.Sum(corefile)}},
					Spec:       cachePod(),
				},
			},
		},
	)
}

func cachePod() corev1.PodSpec {
	c := container()
	c.Ports, c.VolumeMounts = nil, c.VolumeMounts[:1]
	c.Env = []corev1.EnvVar{{Name: "HOST_ADDRESS", ValueFrom: &corev1.EnvVarSource{FieldRef: &corev1.ObjectFieldSelector{APIVersion: "v1", FieldPath: "status.hostIP"}}}}
	for probe, port := range map[*corev1.Probe]int32{c.LivenessProbe: components.DNSCacheHealthPort, c.ReadinessProbe: components.DNSCacheReadyPort} {
		probe.HTTPGet.Host, probe.HTTPGet.Port = "127.0.0.1", intstr.FromInt32(port)
	}
	return corev1.PodSpec{
		PriorityClassName: "system-node-critical", HostNetwork: true, DNSPolicy: corev1.DNSDefault, AutomountServiceAccountToken: ptr.To(false),
		NodeSelector: map[string]string{corev1.LabelOSStable: "linux"},
		Tolerations:  []corev1.Toleration{{Operator: corev1.TolerationOpExists}},
		Containers:   []corev1.Container{c},
		Volumes:      []corev1.Volume{volume("config", cacheName, nil)},
	}
}
