package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
	netutils "k8s.io/utils/net"
	"k8s.io/utils/ptr"
)

// cluster is what the API says. Policies are as its server returns them: it fills in their types.
type cluster struct {
	pods       []*pod
	namespaces []*corev1.Namespace
	policies   []*networkingv1.NetworkPolicy
	guarded    string // address that pods may ask for names alone; empty: none
}

// direction is one of connections, as a pod sees them.
type direction struct {
	policy    networkingv1.PolicyType
	name      string
	own, peer string // where a packet has the pod's address and the other side's
}

var (
	ingress = direction{networkingv1.PolicyTypeIngress, "ingress", "daddr", "saddr"}
	egress  = direction{networkingv1.PolicyTypeEgress, "egress", "saddr", "daddr"}
)

// compiler has the rules of a node while they are made.
type compiler struct {
	ruleset
	namespaces map[string]labels.Set
	pods       map[string][]*pod // by namespace
	policies   []*networkingv1.NetworkPolicy
}

// compile returns the rules by which a node enforces policies for its pods, as networking.k8s.io/v1 describes them.
func compile(node string, c cluster) ruleset {
	all := compiler{newRuleset(c.guarded), map[string]labels.Set{}, map[string][]*pod{}, c.policies}
	for _, n := range c.namespaces {
		all.namespaces[n.Name] = n.Labels
	}
	for _, p := range c.pods {
		all.pods[p.Namespace] = append(all.pods[p.Namespace], p)
	}
	// In the same order each time, the rules of the same policies are the same.
	slices.SortFunc(c.policies, func(a, b *networkingv1.NetworkPolicy) int { return cmp.Compare(a.Name, b.Name) })
	var known []string
	for _, p := range c.pods {
		if p.node != node {
			continue
		}
		known = append(known, p.addresses...)
		before := len(all.chains)
		for _, address := range p.addresses {
			all.enforce(p, address, ingress)
			all.enforce(p, address, egress)
		}
		if len(all.chains) > before {
			all.isolated++
		}
	}
	if len(c.policies) > 0 {
		all.admitOnly(known)
	}
	return all.ruleset
}

// enforce adds up what all policies allow that select a pod. Where there is none, the pod is not isolated.
func (c *compiler) enforce(p *pod, address string, d direction) {
	var (
		family = familyOf(address)
		names  []string
		rules  []rule
	)
	for _, policy := range c.policies {
		if policy.Namespace != p.Namespace || !slices.Contains(policy.Spec.PolicyTypes, d.policy) ||
			!selector(&policy.Spec.PodSelector).Matches(labels.Set(p.Labels)) {
			continue
		}
		names = append(names, policy.Namespace+"/"+policy.Name)
		if d == egress {
			for _, r := range policy.Spec.Egress {
				rules = append(rules, c.allow(policy, d, family, r.To, portsOf(r.Ports, nil))...)
			}
			continue
		}
		for _, r := range policy.Spec.Ingress {
			rules = append(rules, c.allow(policy, d, family, r.From, portsOf(r.Ports, p))...)
		}
	}
	if len(names) > 0 {
		c.isolate(address, d, rules, fmt.Sprintf("%s/%s has %s", p.Namespace, p.Name, strings.Join(names, ", ")))
	}
}

// port is a condition for a packet's port. Where it has a name instead, each peer has a number of its own for it.
type port struct{ match, name, protocol string }

// portsOf returns conditions of which one has to hold. A name means ports of the given pod; without a pod it stays one.
func portsOf(ports []networkingv1.NetworkPolicyPort, p *pod) (out []port) {
	if len(ports) == 0 {
		return []port{{}}
	}
	for _, want := range ports {
		protocol := strings.ToLower(string(ptr.Deref(want.Protocol, corev1.ProtocolTCP)))
		switch {
		case want.Port == nil:
			out = append(out, port{match: "meta l4proto " + protocol + " "})
		case want.Port.Type == intstr.Int && want.EndPort != nil:
			out = append(out, port{match: fmt.Sprintf("%s dport %d-%d ", protocol, want.Port.IntVal, *want.EndPort)})
		case want.Port.Type == intstr.Int:
			out = append(out, port{match: fmt.Sprintf("%s dport %d ", protocol, want.Port.IntVal)})
		case p == nil:
			out = append(out, port{name: want.Port.StrVal, protocol: protocol})
		default:
			for _, number := range p.numbers(want.Port.StrVal, protocol) {
				out = append(out, port{match: fmt.Sprintf("%s dport %d ", protocol, number)})
			}
		}
	}
	return out
}

// allow returns a rule for each peer with each port.
func (c *compiler) allow(policy *networkingv1.NetworkPolicy, d direction, family string,
	peers []networkingv1.NetworkPolicyPeer, ports []port) (out []rule) {
	if len(peers) == 0 {
		peers = []networkingv1.NetworkPolicyPeer{{}} // everybody: a policy has no empty peer
	}
	for _, peer := range peers {
		block, of := "", family
		if peer.IPBlock != nil {
			block, of = blockOf(peer.IPBlock, d)
		}
		if of != family {
			continue
		}
		for _, port := range ports {
			match := block
			switch {
			case port.name != "":
				set := c.peers(policy.Namespace, peer, family, port)
				match += fmt.Sprintf("%s %s . meta l4proto . th dport @%s ", family, d.peer, set)
			case peer.PodSelector != nil || peer.NamespaceSelector != nil:
				match += fmt.Sprintf("%s %s @%s ", family, d.peer, c.peers(policy.Namespace, peer, family, port))
			}
			out = append(out, rule{match + port.match + "return", policy.Namespace + "/" + policy.Name})
		}
	}
	return out
}

// blockOf returns the condition that the other side is in a block, and the block's family.
func blockOf(b *networkingv1.IPBlock, d direction) (match, family string) {
	cidrs, err := netutils.ParseCIDRs(append([]string{b.CIDR}, b.Except...)) // as lenient as API servers were
	if err != nil {
		return "", ""
	}
	var except []string
	for _, e := range cidrs[1:] {
		except = append(except, e.String())
	}
	family = familyOf(cidrs[0].String())
	match = fmt.Sprintf("%s %s %s ", family, d.peer, cidrs[0])
	if len(except) > 0 {
		match += fmt.Sprintf("%s %s != { %s } ", family, d.peer, strings.Join(except, ", "))
	}
	return match, family
}

// peers returns the name of the set with the addresses of all pods that a peer means. For a port with a name it has
// only those with such a port, and the number of that.
func (c *compiler) peers(namespace string, peer networkingv1.NetworkPolicyPeer, family string, port port) string {
	spaces, pods := selector(peer.NamespaceSelector), selector(peer.PodSelector)
	if peer.NamespaceSelector == nil && peer.PodSelector != nil {
		spaces = labels.SelectorFromSet(labels.Set{corev1.LabelMetadataName: namespace}) // every namespace has this label
	}
	kind, text := addressType(family), fmt.Sprintf("pods {%s} of namespaces {%s}", pods, spaces)
	if port.name != "" {
		kind += " . inet_proto . inet_service"
		text = fmt.Sprintf("%s/%s of %s", port.name, port.protocol, text)
	}
	name := "pods-" + digest(kind+text)
	if c.sets[name] != nil {
		return name
	}
	c.sets[name] = newSet(name, kind, text)
	for space, all := range c.pods {
		if !spaces.Matches(c.namespaces[space]) {
			continue
		}
		for _, p := range all {
			if pods.Matches(labels.Set(p.Labels)) {
				p.addTo(c.sets[name], family, port)
			}
		}
	}
	return name
}

// selector returns one that selects everything where the API has none.
func selector(s *metav1.LabelSelector) labels.Selector {
	if s == nil {
		return labels.Everything()
	}
	out, err := metav1.LabelSelectorAsSelector(s)
	if err != nil {
		return labels.Nothing() // the API server refuses such selectors
	}
	return out
}
