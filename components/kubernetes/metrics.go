package kubernetes

import (
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/validate/content"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"

	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// controllerAddress is where the scheduler and the controller manager listen. They accept only one address, and the
// health checks need loopback.
func controllerAddress(n components.Node) string {
	if n.Spec.Spec.ControlPlane.ExposeMetrics {
		return wildcard(n)
	}
	return "127.0.0.1"
}

// MetricsObjects returns a headless Service and an EndpointSlice for each component whose metrics are exposed.
func MetricsObjects(s *spec.Cluster, inv inventory.Inventory) ([]resource.Resource, error) {
	if !s.Spec.ControlPlane.ExposeMetrics {
		return nil, nil
	}
	objects := append(
		metricsService(s, spec.ControllerManager, "https-metrics", components.ControllerManagerPort, inv.ControlPlanes()),
		metricsService(s, spec.Scheduler, "https-metrics", components.SchedulerPort, inv.ControlPlanes())...)
	if !inv.ExternalEtcd {
		objects = append(objects, metricsService(s, spec.EtcdMember, "http-metrics", components.EtcdMetricsPort, inv.Members())...)
	}
	return resource.Manifests(objects...)
}

func metricsService(s *spec.Cluster, component, portName string, port int32, hosts []inventory.Host) []runtime.Object {
	name := component + "-metrics"
	service := &corev1.Service{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Service"},
		ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: metav1.NamespaceSystem,
			Labels: map[string]string{"app.kubernetes.io/name": component, "app.kubernetes.io/part-of": "control-plane"}},
		Spec: corev1.ServiceSpec{ClusterIP: corev1.ClusterIPNone,
			Ports: []corev1.ServicePort{{Name: portName, Port: port, TargetPort: intstr.FromInt32(port), Protocol: corev1.ProtocolTCP}}},
	}
	slice := &discoveryv1.EndpointSlice{
		TypeMeta: metav1.TypeMeta{APIVersion: "discovery.k8s.io/v1", Kind: "EndpointSlice"},
		ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: metav1.NamespaceSystem,
			Labels: map[string]string{discoveryv1.LabelServiceName: name, discoveryv1.LabelManagedBy: "clusterctl"}},
		AddressType: discoveryv1.AddressTypeIPv4,
		Ports:       []discoveryv1.EndpointPort{{Name: &portName, Port: &port, Protocol: new(corev1.ProtocolTCP)}},
	}
	if s.IsIPv6() {
		slice.AddressType = discoveryv1.AddressTypeIPv6
	}
	for _, h := range hosts {
		endpoint := discoveryv1.Endpoint{Addresses: []string{h.Address.String()}, Conditions: discoveryv1.EndpointConditions{Ready: new(true)}}
		if len(content.IsDNS1123Label(h.Name)) == 0 { // The API accepts no other hostname.
			endpoint.Hostname = &h.Name
		}
		slice.Endpoints = append(slice.Endpoints, endpoint)
	}
	return []runtime.Object{service, slice}
}
