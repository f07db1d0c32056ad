package csi

import (
	"net"
	"strconv"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// healthPort differs from upstream's 9808, which other drivers may use on the host network.
const healthPort = 19808

// addHealthCheck makes the controller ready only while the driver responds to the CSI Probe call. The EBS driver then
// sends a dry-run request to EC2, and the vSphere driver responds only after it has logged in to vCenter. The Persistent
// Disk driver does not call Compute Engine.
func (d driver) addHealthCheck(controller *appsv1.Deployment) {
	address, port := "", corev1.ContainerPort{Name: "healthz", ContainerPort: healthPort, Protocol: corev1.ProtocolTCP}
	if d.instanceRole {
		// The host port keeps the replicas on different nodes, so an update must stop a pod before it starts one.
		address, port.HostPort = "127.0.0.1", healthPort
		controller.Spec.Strategy = appsv1.DeploymentStrategy{Type: appsv1.RollingUpdateDeploymentStrategyType,
			RollingUpdate: &appsv1.RollingUpdateDeployment{MaxSurge: new(intstr.FromInt32(0)), MaxUnavailable: new(intstr.FromInt32(1))}}
	}
	probe := func(periodSeconds, failures int32) *corev1.Probe {
		return &corev1.Probe{
			ProbeHandler:   corev1.ProbeHandler{HTTPGet: &corev1.HTTPGetAction{Host: address, Path: "/healthz", Port: intstr.FromInt32(healthPort)}},
			TimeoutSeconds: 60, PeriodSeconds: periodSeconds, FailureThreshold: failures,
		}
	}
	pod := &controller.Spec.Template.Spec
	pod.Containers[0].ReadinessProbe, pod.Containers[0].LivenessProbe = probe(10, 5), probe(30, 10)
	pod.Containers = append(pod.Containers, corev1.Container{
		Name: "liveness-probe", Image: d.livenessProbe, Ports: []corev1.ContainerPort{port},
		Args: []string{"--csi-address=" + socket, "--probe-timeout=60s", "--http-endpoint=" + net.JoinHostPort(address, strconv.Itoa(healthPort))},
	})
}
