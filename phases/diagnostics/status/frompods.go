package status

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components/coredns"
	"clusterctl/phases/clients/dataplane"
	"clusterctl/phases/engine"
	"clusterctl/phases/engine/gate"
	"clusterctl/phases/report/finding"
	"clusterctl/pki"
	"clusterctl/provision/prose"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// The codes of the problems that tests from running pods find.
const (
	PodDNSCode       = "pod-dns"
	SearchListCode   = "search-list"
	BlockedAddonCode = "blocked-addon"
)

const (
	mostListedPods = 500
	mostTestedPods = 3
	// questionTimeout is how long a pod waits for a name server or for the API.
	questionTimeout = 3 * time.Second
	// searchTimeout is short, because the search domains of an air-gapped cluster never respond.
	searchTimeout = time.Second
)

// podTests makes connections from the network namespaces of running pods. It creates no pod and starts no process in one.
type podTests struct {
	*engine.Env
	system, tenants []corev1.Pod // on the pod network of Ready nodes
	policies        policies
}

// testFromPods tests cluster DNS, and the add-ons that a NetworkPolicy restricts.
func testFromPods(ctx context.Context, e *engine.Env, nodes []string) outcome {
	t := podTests{Env: e}
	if err := t.read(ctx, nodes); err != nil {
		return skipped(err.Error(), DNSTest)
	}
	return together(func() outcome { return t.testAddons(ctx) }, func() outcome { return t.testDNS(ctx) })
}

func (t *podTests) read(ctx context.Context, nodes []string) error {
	ctx, cancel := timescale.WithTimeout(ctx, 2*timeout)
	defer cancel()
	list := func(namespace, selector string) ([]corev1.Pod, error) {
		pods, err := t.Kube.CoreV1().Pods(namespace).List(ctx, metav1.ListOptions{FieldSelector: "status.phase=Running" + selector, Limit: mostListedPods})
		if err != nil {
			return nil, fmt.Errorf("cannot list pods: %w", err)
		}
		return slices.DeleteFunc(pods.Items, func(p corev1.Pod) bool {
			return p.Spec.HostNetwork || p.DeletionTimestamp != nil || hasCustomSandbox(&p) || !slices.Contains(nodes, p.Spec.NodeName)
		}), nil
	}
	var err error
	if t.system, err = list(metav1.NamespaceSystem, ",spec.hostNetwork=false"); err != nil {
		return err
	}
	if t.tenants, err = list(metav1.NamespaceAll, ",metadata.namespace!="+metav1.NamespaceSystem); err != nil {
		return err
	}
	all, err := t.Kube.NetworkingV1().NetworkPolicies(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("cannot list NetworkPolicies: %w", err)
	}
	t.policies = all.Items
	return nil
}

// dnsClients selects pods on different nodes that use cluster DNS with the default settings. It omits a tenant's pod whose
// own NetworkPolicy may forbid DNS. The pods of kube-system stand in if there is no other, or if the CNI has further kinds of policies.
func (t *podTests) dnsClients() (out []corev1.Pod) {
	usesDefaults := func(p corev1.Pod) bool {
		return p.Spec.DNSConfig == nil && p.Spec.DNSPolicy == corev1.DNSClusterFirst
	}
	for _, p := range t.tenants {
		sameNode := slices.ContainsFunc(out, func(other corev1.Pod) bool { return other.Spec.NodeName == p.Spec.NodeName })
		if len(out) < mostTestedPods && !sameNode && usesDefaults(p) && len(t.policies.restrictEgress(p)) == 0 {
			out = append(out, p)
		}
	}
	if i := slices.IndexFunc(t.system, usesDefaults); i >= 0 && (len(out) == 0 || !t.Cluster.Network().Brought()) {
		out = append(out, t.system[i])
	}
	return out
}

// testDNS fails if a search domain hijacks names in any of the pods, or if none of them gets an answer.
func (t *podTests) testDNS(ctx context.Context) outcome {
	if !gate.ChecksNetwork(t.Env) || t.Cluster.Spec.Spec.Addons.DNS.Server == "none" {
		return skipped("the spec does not install cluster DNS and its network", DNSTest)
	}
	pods := t.dnsClients()
	if len(pods) == 0 {
		return skipped("no running pod uses it without restrictions", DNSTest)
	}
	tests := make([]func() outcome, len(pods))
	for i, p := range pods {
		tests[i] = func() outcome { return t.resolve(ctx, p) }
	}
	all := together(tests...)
	if i := slices.IndexFunc(all.problems, func(f finding.Finding) bool { return f.Code == SearchListCode }); i >= 0 {
		return failedWith(all.problems[i])
	}
	switch {
	case len(all.problems)+len(all.untested) < len(pods):
		return outcome{}
	case len(all.problems) > 0:
		return failedWith(all.problems[0])
	}
	return outcome{untested: all.untested[:1]}
}

// resolve looks up the full name of the API's Service as a pod does: in each search domain first, because the name has
// fewer than five dots (resolv.conf(5), ndots).
func (t *podTests) resolve(ctx context.Context, p corev1.Pod) outcome {
	c := t.Cluster.Spec
	from, err := t.enter(ctx, p)
	if err != nil {
		return skipped(err.Error(), DNSTest)
	}
	name, server := "kubernetes.default.svc."+c.Spec.Network.ClusterDomain, c.DNSAddress()
	if len(from.NameServers) > 0 {
		if server, err = netip.ParseAddr(from.NameServers[0]); err != nil {
			return skipped(err.Error(), DNSTest)
		}
	}
	err = twice(ctx, func(ctx context.Context) error {
		return dataplane.AskName(ctx, from, server, name, c.APIServiceAddress())
	})
	if errors.Is(err, dataplane.ErrRelay) {
		return skipped(err.Error(), DNSTest)
	}
	if err != nil {
		return failedWith(t.noDNS(p, err))
	}
	ctx, cancel := timescale.WithTimeout(ctx, searchTimeout)
	defer cancel()
	for _, domain := range from.Search {
		if strings.HasSuffix(domain, c.Spec.Network.ClusterDomain) {
			continue
		}
		err := dataplane.AskName(ctx, from, server, name+"."+domain, c.APIServiceAddress())
		if wrong, ok := errors.AsType[*dataplane.WrongAddressError](err); ok {
			return failedWith(hijacked(p, domain, wrong.Got))
		}
	}
	return outcome{}
}

func (t *podTests) enter(ctx context.Context, p corev1.Pod) (gate.PodNamespace, error) {
	ctx, cancel := timescale.WithTimeout(ctx, timeout)
	defer cancel()
	from, err := gate.EnterPod(ctx, t.Env, p)
	if err != nil {
		err = fmt.Errorf("cannot find the sandbox of pod %s/%s: %w", p.Namespace, p.Name, err)
	}
	return from, err
}

// twice repeats a question that fails, because a datagram can be lost.
func twice(ctx context.Context, question func(context.Context) error) (err error) {
	for range 2 {
		ctx, cancel := timescale.WithTimeout(ctx, questionTimeout)
		err = question(ctx)
		if cancel(); err == nil {
			break
		}
	}
	return err
}

func (t *podTests) noDNS(p corev1.Pod, err error) finding.Finding {
	f := finding.Finding{Code: PodDNSCode, Message: fmt.Sprintf("pod %s/%s cannot use cluster DNS: %v", p.Namespace, p.Name, err),
		Scope: finding.Scope{Layer: finding.Addons, Namespace: coredns.Namespace, Symptom: true}}
	for _, server := range t.system {
		if blocking := t.policies.restrictIngress(server); server.Spec.ServiceAccountName == coredns.Name && len(blocking) > 0 {
			f.Symptom, f.Message = false, f.Message+"; these NetworkPolicies restrict access to it: "+prose.Few(blocking)
			return f.With(allow(t.Cluster.Spec.Path, dnsPolicy(server)))
		}
	}
	return f
}

func hijacked(p corev1.Pod, domain string, address netip.Addr) finding.Finding {
	return finding.Finding{Code: SearchListCode, Scope: finding.Scope{Layer: finding.Addons},
		Message: fmt.Sprintf("in pod %s/%s, external names and full Service names resolve to %s, because the search domain %s has a wildcard record", p.Namespace, p.Name, address, domain),
	}.With(&remedy.Repair{Action: remedy.Do("remove %s from the search domains of the hosts, or remove the wildcard record", domain).
		Then("after you remove the domain, recreate the running pods, which keep their search list")})
}

// apiClients are the service accounts of the built-in add-ons on the pod network. Each of them needs the API.
var apiClients = []string{coredns.Name, "metrics-server", "local-path-provisioner", "traefik"}

// testAddons connects to the API from one pod of each built-in add-on that a NetworkPolicy restricts.
func (t *podTests) testAddons(ctx context.Context) outcome {
	var pods []corev1.Pod
	for _, account := range apiClients {
		if i := slices.IndexFunc(t.system, func(p corev1.Pod) bool {
			return p.Spec.ServiceAccountName == account && len(t.policies.restrictEgress(p)) > 0
		}); i >= 0 {
			pods = append(pods, t.system[i])
		}
	}
	errs, tests := make([]error, len(pods)), make([]func() outcome, len(pods))
	target := dataplane.Target{CA: t.Cluster.Secrets.Trusted(pki.ClusterCA), Service: t.Cluster.Spec.APIServiceAddress()}
	for i, p := range pods {
		tests[i] = func() outcome {
			from, err := t.enter(ctx, p)
			if err != nil {
				return skipped(err.Error(), AddonsTest)
			}
			err = twice(ctx, func(ctx context.Context) error { return dataplane.AskService(ctx, from, target) })
			if errors.Is(err, dataplane.ErrRelay) {
				return skipped(err.Error(), AddonsTest)
			}
			errs[i] = err
			return outcome{}
		}
	}
	out := together(tests...)
	var addons, blocking []string
	var allowing policies
	for i, p := range pods {
		if errs[i] != nil {
			addons, blocking = append(addons, p.Spec.ServiceAccountName), append(blocking, t.policies.restrictEgress(p)...)
			allowing = append(allowing, egressPolicy(p))
		}
	}
	if len(addons) > 0 {
		out.problems = append(out.problems, finding.Finding{Code: BlockedAddonCode, Scope: finding.Scope{Layer: finding.Addons, Namespace: metav1.NamespaceSystem},
			Message: fmt.Sprintf("%s cannot reach the API: %v; these NetworkPolicies restrict their connections: %s",
				strings.Join(addons, ", "), cmp.Or(errs...), prose.Few(slices.Compact(slices.Sorted(slices.Values(blocking))))),
		}.With(allow(t.Cluster.Spec.Path, allowing...)))
	}
	return out
}
