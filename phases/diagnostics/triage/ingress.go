package triage

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"clusterctl/phases/clients/kube"
	"clusterctl/provision/prose"
	"clusterctl/provision/remedy"
)

// formerClass named the class before there was a field for it.
const formerClass = "kubernetes.io/ingress.class"

// class: the Ingress has a class, and somebody serves it.
func (p *path) class(ctx context.Context) (string, error) {
	list, err := p.API.NetworkingV1().IngressClasses().List(ctx, metav1.ListOptions{})
	if err != nil {
		return "", fmt.Errorf("cannot list ingress classes: %w", err)
	}
	name := cmp.Or(ptr.Deref(p.ingress.Spec.IngressClassName, ""), p.ingress.Annotations[formerClass])
	i := slices.IndexFunc(list.Items, func(c networkingv1.IngressClass) bool {
		return c.Name == name || name == "" && c.Annotations[networkingv1.AnnotationIsDefaultIngressClass] == "true"
	})
	if i < 0 {
		why := "it specifies no IngressClass, and there is no default"
		if name != "" {
			why = "there is no IngressClass " + name
		}
		return "", faultf(ingress,
			remedy.Do("list the ingress classes").Run("clusterctl", "kubectl", p.Spec, "--", "get", "ingressclasses"),
			"no controller serves Ingress %s: %s", p.Name, why)
	}
	c := list.Items[i]
	if len(p.ingress.Status.LoadBalancer.Ingress) > 0 {
		return c.Name, nil
	}
	seen, err := p.hasServer(ctx, c)
	if err == nil && !seen {
		err = faultf(ingress, remedy.Do("check that the ingress controller is running").Run("clusterctl", "kubectl", p.Spec, "--", "get", "pods", "--all-namespaces"),
			"the Ingress has no address, and no ready pod appears to run the controller %s (IngressClass %s)",
			c.Spec.Controller, c.Name)
	}
	return c.Name, err
}

// hasServer looks for a ready pod of what a class names as its controller, such as traefik.io/ingress-controller: not
// all of them write an address into the Ingress.
func (p *path) hasServer(ctx context.Context, c networkingv1.IngressClass) (bool, error) {
	found := false
	err := kube.EachPod(ctx, p.API, metav1.NamespaceAll, metav1.ListOptions{}, func(pod *corev1.Pod) {
		name := cmp.Or(pod.Labels["app.kubernetes.io/name"], pod.Labels["app"])
		found = found || name != "" && strings.Contains(c.Spec.Controller, name) && podReady(*pod)
	})
	if err != nil {
		return false, fmt.Errorf("cannot list pods: %w", err)
	}
	return found, nil
}

// backends: the Services of the Ingress exist, with the ports that it names.
func (p *path) backends(context.Context) (string, error) {
	var all []networkingv1.IngressBackend
	if b := p.ingress.Spec.DefaultBackend; b != nil {
		all = append(all, *b)
	}
	for _, r := range p.ingress.Spec.Rules {
		if r.HTTP != nil {
			for _, path := range r.HTTP.Paths {
				all = append(all, path.Backend)
			}
		}
	}
	var names []string
	for _, b := range all {
		if b.Service == nil {
			continue // the controller's own kind of backend
		}
		i := slices.IndexFunc(p.all.Services, func(s corev1.Service) bool { return s.Name == b.Service.Name })
		if i < 0 || !offers(p.all.Services[i], b.Service.Port) {
			port := cmp.Or(b.Service.Port.Name, fmt.Sprint(b.Service.Port.Number))
			return "", faultf(itself,
				remedy.Do("list the Services and their ports").Run("clusterctl", "kubectl", p.Spec, "--", "get", "services", "-n", p.Namespace),
				"Ingress %s routes to port %s of Service %s, but the Service or the port does not exist", p.Name, port, b.Service.Name)
		}
		if !slices.Contains(names, b.Service.Name) {
			names = append(names, b.Service.Name)
			p.behind(p.all.Services[i])
		}
	}
	return prose.Few(names), nil
}

func offers(s corev1.Service, port networkingv1.ServiceBackendPort) bool {
	return slices.ContainsFunc(s.Spec.Ports, func(own corev1.ServicePort) bool {
		return port.Name != "" && own.Name == port.Name || port.Name == "" && own.Port == port.Number
	})
}
