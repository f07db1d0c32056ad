package triage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"clusterctl/components/coredns"
	"clusterctl/phases/clients/kube"
	"clusterctl/provision/host"
	"clusterctl/provision/prose"
	"clusterctl/provision/remedy"
)

// served: the pods are behind each Service that selects them.
func (p *path) served(ctx context.Context) (string, error) {
	if len(p.services) == 0 {
		return p.unserved()
	}
	var names []string
	for _, s := range p.services {
		for _, port := range s.Spec.Ports {
			if err := p.hasPort(s, port); err != nil {
				return "", err
			}
		}
		if s.Spec.Type != corev1.ServiceTypeExternalName {
			if err := p.listed(ctx, s); err != nil {
				return "", err
			}
		}
		if p.Kind == "service" {
			if err := p.entered(ctx, s); err != nil {
				return "", err
			}
		}
		names = append(names, s.Name)
	}
	return prose.Few(names), nil
}

// entered: a Service that is for a load balancer has one, if it was not made just now.
func (p *path) entered(ctx context.Context, s corev1.Service) error {
	if s.Spec.Type != corev1.ServiceTypeLoadBalancer || len(s.Status.LoadBalancer.Ingress) > 0 || p.Now.Sub(s.CreationTimestamp.Time) < lasting {
		return nil
	}
	text := fmt.Sprintf("Service %s has no load balancer: EXTERNAL-IP is pending", s.Name)
	e, err := p.lastEvent(ctx, "Service", s.Name, "SyncLoadBalancerFailed") // k8s.io/cloud-provider/controllers/service
	if err == nil && e.Message == "" {
		e, err = p.lastEvent(ctx, "Service", s.Name, "AllocationFailed") // MetalLB
	}
	if err != nil {
		return err
	}
	if e.Message != "" {
		return faultf(theService, p.describe("service/"+s.Name), "%s: %s", text, e.Message)
	}
	return faultf(theService,
		remedy.Do("set spec.addons.loadBalancer or install your own load balancer controller").
			Then("alternatively, change the Service type to NodePort").Run("clusterctl", "kubectl", p.Spec, "--", "edit", "service", s.Name, "-n", s.Namespace), "%s", text)
}

// unserved: no Service is for the pods. One of the same name was meant to be.
func (p *path) unserved() (string, error) {
	for _, s := range p.all.Services {
		if s.Name == p.Name && len(s.Spec.Selector) > 0 && !p.all.hasPods(s) {
			return "", p.selectsNone(s)
		}
	}
	return "no Service selects it", nil
}

// hasPort: the pods have the port that a Service names. A number needs no container that mentions it.
func (p *path) hasPort(s corev1.Service, port corev1.ServicePort) error {
	for _, pod := range p.pods {
		if selects(s, pod.Labels) && targetOf(pod, port) == 0 {
			return p.wrongPort(s, port.TargetPort.StrVal, pod)
		}
	}
	return nil
}

func (p *path) wrongPort(s corev1.Service, port string, pod corev1.Pod) error {
	var have []string
	for _, own := range portsOf(pod) {
		have = append(have, strings.TrimSpace(fmt.Sprintf("%d %s", own.ContainerPort, own.Name)))
	}
	return faultf(theService,
		remedy.Do("correct the target port of the Service").Run("clusterctl", "kubectl", p.Spec, "--", "edit", "service", s.Name, "-n", s.Namespace),
		"Service %s targets port %s, which pod %s does not declare (declared ports: %s)",
		s.Name, port, pod.Name, cmp.Or(strings.Join(have, ", "), "none"))
}

// targetOf returns where a pod listens for a port of a Service; 0: no container has a port of that name (Kubernetes,
// k8s.io/endpointslice: FindPort).
func targetOf(pod corev1.Pod, port corev1.ServicePort) int32 {
	if port.TargetPort.Type == intstr.Int {
		return port.TargetPort.IntVal
	}
	for _, own := range portsOf(pod) {
		if own.Name == port.TargetPort.StrVal && own.Protocol == port.Protocol {
			return own.ContainerPort
		}
	}
	return 0
}

// portsOf lists the ports that containers mention, which they need not do.
func portsOf(pod corev1.Pod) []corev1.ContainerPort {
	var out []corev1.ContainerPort
	for _, c := range slices.Concat(pod.Spec.Containers, pod.Spec.InitContainers) {
		out = append(out, c.Ports...)
	}
	return out
}

// listed: ready pods are in the EndpointSlices of a Service, from where the service proxies know them.
func (p *path) listed(ctx context.Context, s corev1.Service) error {
	slicesOf := labels.SelectorFromSet(labels.Set{discoveryv1.LabelServiceName: s.Name}).String()
	list, err := p.API.DiscoveryV1().EndpointSlices(s.Namespace).List(ctx, metav1.ListOptions{LabelSelector: slicesOf})
	if err != nil {
		return fmt.Errorf("cannot list endpoints of service %s: %w", s.Name, err)
	}
	ready := map[string]bool{} // by pod; others have no name
	for _, slice := range list.Items {
		for _, e := range slice.Endpoints {
			name := ptr.Deref(e.TargetRef, corev1.ObjectReference{}).Name
			ready[name] = ready[name] || ptr.Deref(e.Conditions.Ready, true)
		}
	}
	if len(s.Spec.Selector) == 0 && len(ready) == 0 {
		return faultf(theService,
			remedy.Do("add a selector or endpoints").Run("clusterctl", "kubectl", p.Spec, "--", "edit", "service", s.Name, "-n", s.Namespace),
			"Service %s has neither a selector nor endpoints", s.Name)
	}
	for _, pod := range p.pods {
		if selects(s, pod.Labels) && !ready[pod.Name] {
			return faultf(controllers, p.status(),
				"pod %s is ready but is not an endpoint of Service %s", pod.Name, s.Name)
		}
	}
	return nil
}

// answers: the pods' addresses, the Services' addresses and their names answer to a host of the cluster.
func (p *path) answers(ctx context.Context) (string, error) {
	hosts := p.hosts()
	if len(hosts) == 0 {
		return "", errors.New("no ready node is available to test connections from")
	}
	var answered []string
	for _, pod := range p.pods {
		for _, port := range p.listens(pod) {
			if err := p.podAnswers(ctx, hosts, pod, port); err != nil {
				return "", err
			}
			answered = append(answered, fmt.Sprintf("port %d of %s", port, pod.Name))
		}
	}
	for _, s := range p.services {
		if err := p.serviceAnswers(ctx, hosts, s); err != nil {
			return "", err
		}
		if p.guarded == "" {
			answered = slices.Insert(answered, 0, "Service "+s.Name)
		}
	}
	if p.guarded != "" {
		verb := "is"
		if len(answered) > 1 {
			verb = "are"
		}
		return fmt.Sprintf("%s %s reachable from the pod's own node; NetworkPolicy %s restricts access from other nodes",
			prose.Few(answered), verb, p.guarded), nil
	}
	return cmp.Or(prose.Few(answered), "nothing to test: no Service or container declares a TCP port"), nil
}

// hosts are those that can be asked and whose nodes are ready.
func (p *path) hosts() []string {
	var out []string
	for _, n := range p.all.Nodes {
		if kube.NodeReady(&n) == nil && slices.Contains(p.Network.Hosts(), n.Name) {
			out = append(out, n.Name)
		}
	}
	return out
}

// listens returns the TCP ports of a pod that Services are for; without a Service, those that its containers mention.
func (p *path) listens(pod corev1.Pod) []int32 {
	var out []int32
	for _, s := range p.services {
		for _, port := range s.Spec.Ports {
			if port.Protocol == corev1.ProtocolTCP && selects(s, pod.Labels) {
				out = append(out, targetOf(pod, port))
			}
		}
	}
	if len(p.services) == 0 {
		for _, port := range portsOf(pod) {
			if port.Protocol == corev1.ProtocolTCP {
				out = append(out, port.ContainerPort)
			}
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// saysNo returns why an address does not answer to a host, and apart from it why that host cannot be asked.
func saysNo(err error) (why, unasked error) {
	if _, unreachable := errors.AsType[*host.UnreachableError](err); unreachable {
		return nil, err
	}
	return err, nil
}

// podAnswers asks a pod from another host than its own. Where that has no answer and the pod's own host does, it is the
// way that is closed.
func (p *path) podAnswers(ctx context.Context, hosts []string, pod corev1.Pod, port int32) error {
	addr, err := netip.ParseAddr(pod.Status.PodIP)
	if err != nil {
		return fmt.Errorf("cannot parse the IP address of pod %s: %w", pod.Name, err)
	}
	to, own := netip.AddrPortFrom(addr, uint16(port)), pod.Spec.NodeName
	from := own
	if i := slices.IndexFunc(hosts, func(h string) bool { return h != own }); i >= 0 {
		from = hosts[i]
	}
	far, err := saysNo(p.Network.Connect(ctx, from, to))
	if far == nil || err != nil {
		return err
	}
	if from != own {
		near, err := saysNo(p.Network.Connect(ctx, own, to))
		if err != nil {
			return err
		}
		if near == nil {
			return p.closed(ctx, pod, fmt.Errorf("port %d of pod %s is reachable from its node %s but not from %s: %w",
				port, pod.Name, own, from, far))
		}
	}
	return p.deaf(pod, port, far)
}

// closed: a pod answers to its own host, and not to another one.
func (p *path) closed(ctx context.Context, pod corev1.Pod, why error) error {
	guards, err := p.guards(ctx, pod)
	if err != nil {
		return err
	}
	if len(guards) == 0 {
		return faultf(podNetwork, remedy.Do("check connectivity between hosts").Run("clusterctl", "status", p.Spec),
			"%v", why)
	}
	names := prose.Few(namesOf(guards))
	if letsIn(guards) {
		p.guarded = names // hosts may not, and somebody may
		return nil
	}
	return faultf(policies,
		remedy.Do("add an ingress rule").Run("clusterctl", "kubectl", p.Spec, "--", "edit", "networkpolicy", guards[0].Name, "-n", pod.Namespace),
		"all ingress to pod %s is denied by NetworkPolicy %s; the pod is reachable only from its own node", pod.Name, names)
}

// deaf: nothing answers on a port of a pod, not even to its own host.
func (p *path) deaf(pod corev1.Pod, port int32, why error) error {
	ports := portsOf(pod)
	mentioned := slices.ContainsFunc(ports, func(own corev1.ContainerPort) bool { return own.ContainerPort == port })
	for _, s := range p.services {
		asks := slices.ContainsFunc(s.Spec.Ports, func(s corev1.ServicePort) bool { return targetOf(pod, s) == port })
		switch {
		case !asks || mentioned:
		case len(ports) > 0:
			return p.wrongPort(s, fmt.Sprint(port), pod)
		default: // nobody but the program knows where it listens
			return faultf(theService,
				remedy.Do("if the pod listens on another port, correct the Service's target port").Run("clusterctl", "kubectl", p.Spec, "--", "edit", "service", s.Name, "-n", s.Namespace),
				"cannot connect to pod %s on port %d, the target port of Service %s: %v", pod.Name, port, s.Name, why)
		}
	}
	do := remedy.Do("check the log to see whether the container listens on that port").Run("clusterctl", "kubectl", p.Spec, "--", "logs", "-n", pod.Namespace, pod.Name, "-c", pod.Spec.Containers[0].Name)
	return faultf(itself, do, "cannot connect to port %d of pod %s: %v", port, pod.Name, why)
}

// guards returns the NetworkPolicies that say who may connect to a pod.
func (p *path) guards(ctx context.Context, pod corev1.Pod) ([]networkingv1.NetworkPolicy, error) {
	if !p.Guarded {
		return nil, nil
	}
	list, err := p.API.NetworkingV1().NetworkPolicies(pod.Namespace).List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("cannot list network policies: %w", err)
	}
	return slices.DeleteFunc(list.Items, func(n networkingv1.NetworkPolicy) bool {
		selector, err := metav1.LabelSelectorAsSelector(&n.Spec.PodSelector)
		incoming := len(n.Spec.PolicyTypes) == 0 || slices.Contains(n.Spec.PolicyTypes, networkingv1.PolicyTypeIngress)
		return err != nil || !incoming || !selector.Matches(labels.Set(pod.Labels))
	}), nil
}

// letsIn reports whether NetworkPolicies have rules by which somebody may connect.
func letsIn(guards []networkingv1.NetworkPolicy) bool {
	return slices.ContainsFunc(guards, func(n networkingv1.NetworkPolicy) bool { return len(n.Spec.Ingress) > 0 })
}

// serviceAnswers asks for a Service's name, and at its address: the pods themselves answer.
func (p *path) serviceAnswers(ctx context.Context, hosts []string, s corev1.Service) error {
	from := hosts[0]
	if ptr.Deref(s.Spec.InternalTrafficPolicy, "") == corev1.ServiceInternalTrafficPolicyLocal && len(p.pods) > 0 {
		from = p.pods[0].Spec.NodeName // others have no endpoint
	}
	if p.guarded == "" {
		if err := p.proxied(ctx, from, s); err != nil {
			return err
		}
	}
	_, err := p.Network.LookUp(ctx, from, s.Namespace, s.Name)
	why, err := saysNo(err)
	if why == nil || err != nil {
		return err
	}
	named, err := labels.ConvertSelectorToLabelsMap(coredns.Selector)
	if err != nil {
		return err
	}
	guards, err := p.guards(ctx, corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: coredns.Namespace, Labels: named}})
	if err != nil || letsIn(guards) { // pods may ask, and a host is none
		return err
	}
	do := remedy.Do("diagnose cluster DNS").Run("clusterctl", "doctor", p.Spec, "--for", "deployment/"+coredns.Namespace+"/"+coredns.Name)
	if s.Namespace == coredns.Namespace { // that is what somebody does
		do = remedy.Do("read the CoreDNS log").Run("clusterctl", "kubectl", p.Spec, "--", "logs", "-n", coredns.Namespace, "-l", coredns.Selector)
	}
	return faultf(dns, do, "the DNS name of Service %s does not resolve: %v", s.Name, why)
}

// proxied: the Service's own address leads to its pods. One that is headless, or for a name alone, has none.
func (p *path) proxied(ctx context.Context, from string, s corev1.Service) error {
	addr, err := netip.ParseAddr(s.Spec.ClusterIP)
	if err != nil {
		return nil
	}
	for _, port := range s.Spec.Ports {
		if port.Protocol != corev1.ProtocolTCP {
			continue
		}
		why, err := saysNo(p.Network.Connect(ctx, from, netip.AddrPortFrom(addr, uint16(port.Port))))
		if err != nil {
			return err
		}
		if why != nil {
			return faultf(proxy, remedy.Do("check whether other Services are reachable from that host").Run("clusterctl", "status", p.Spec),
				"the Service's pods are reachable, but port %d of Service %s at %s is unreachable from host %s: %v",
				port.Port, s.Name, addr, from, why)
		}
	}
	return nil
}
