package withdrawal

import (
	"context"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/utils/ptr"

	"clusterctl/components/resource"
	"clusterctl/phases/model/plan"
	"clusterctl/provision/spec"
)

func (f *finder) fromObjects(ctx context.Context) (out []Withdrawal) {
	for _, s := range f.Steps {
		switch want := s.Want.(type) {
		case resource.NoObject:
			out = append(out, f.deleted(ctx, want))
		case resource.Manifest:
			if s.Verb == plan.Update && !want.Private {
				out = append(out, f.updated(ctx, want, s.Have)...)
			}
		}
	}
	return out
}

// deleted returns a withdrawal without users for a kind that nothing refers to.
func (f *finder) deleted(ctx context.Context, o resource.NoObject) Withdrawal {
	kind, namespace, name := o.Object()
	w := Withdrawal{Code: "object " + o.Key().Name, What: o.Title()}
	var users []string
	var err error
	switch kind.Kind {
	case "RuntimeClass":
		users, err = f.workloadsWith(ctx, func(p *corev1.Pod) bool { return ptr.Deref(p.Spec.RuntimeClassName, "") == name })
	case "PriorityClass":
		users, err = f.workloadsWith(ctx, func(p *corev1.Pod) bool { return p.Spec.PriorityClassName == name })
	case "StorageClass":
		users, err = f.claims(ctx, name)
	case "IngressClass":
		users, err = f.ingresses(ctx, name)
	case "GatewayClass":
		w.Unseen = "Gateways of this class, their routes and their clients"
	case "APIService":
		if w.Unseen = "clients of this API"; strings.HasSuffix(name, ".metrics.k8s.io") && strings.Count(name, ".") == 3 {
			users, err = f.autoscalers(ctx)
		}
	case "IPAddressPool":
		return f.addresses(ctx, name)
	case "Service":
		w.Unseen = "clients of its name and address"
	case "RoleBinding", "ClusterRoleBinding":
		binding := &unstructured.Unstructured{}
		binding.SetGroupVersionKind(kind.WithVersion("v1"))
		binding.SetNamespace(namespace)
		binding.SetName(name)
		if live, err := f.Get(ctx, binding); err == nil {
			return f.revoked(resource.GrantOf(live), nil)
		}
	}
	return withUsers(w, f.unplanned(users), err)
}

var forwardedZone = regexp.MustCompile(`(?m)^\s*forward ([^.\s]\S*) `)

func (f *finder) updated(ctx context.Context, m resource.Manifest, have resource.Fact) (out []Withdrawal) {
	switch m.Key().Name {
	case "IPAddressPool.metallb.io/metallb-system/clusterctl":
		return []Withdrawal{f.addresses(ctx, m.Object.GetName())}
	case "ConfigMap/kube-system/coredns":
		zones := func(o *unstructured.Unstructured) (names []string) {
			text, _, _ := unstructured.NestedString(o.Object, "data", "Corefile")
			for _, match := range forwardedZone.FindAllStringSubmatch(text, -1) {
				names = append(names, match[1])
			}
			return names
		}
		if live, err := f.Get(ctx, m.Object); err == nil {
			for _, zone := range without(zones(live), zones(m.Object)) {
				out = append(out, Withdrawal{Code: "dns-zone " + zone, What: "the name servers of DNS zone " + zone, Unseen: "pods that resolve names in it"})
			}
		}
		return out
	}
	return []Withdrawal{f.revoked(have.Grant, resource.GrantOf(m.Object))}
}

// revoked returns the users and groups that lose a role, unless another step of the plan binds it to them.
func (f *finder) revoked(was, is *resource.Grant) Withdrawal {
	if was == nil {
		return Withdrawal{}
	}
	grants, subjects := []*resource.Grant{is}, slices.Clone(was.Subjects)
	for _, s := range f.Steps {
		if m, ok := s.Want.(resource.Manifest); ok {
			grants = append(grants, resource.GrantOf(m.Object))
		}
	}
	for _, g := range grants {
		if g != nil && g.Role == was.Role && (g.Namespace == "" || g.Namespace == was.Namespace) {
			subjects = without(subjects, g.Subjects)
		}
	}
	subjects = slices.DeleteFunc(subjects, func(s string) bool { // The bundled components lose their roles with their programs.
		return strings.HasPrefix(s, "ServiceAccount ") || strings.Contains(s, " clusterctl:") || strings.HasPrefix(s, "User system:")
	})
	if was.Namespace == "" {
		return Withdrawal{Code: "role /" + was.Role, What: was.Role + " in the whole cluster", Users: subjects}
	}
	return Withdrawal{Code: "role " + was.Namespace + "/" + was.Role, What: was.Role + " in namespace " + was.Namespace, Users: subjects}
}

func (f *finder) claims(ctx context.Context, class string) (users []string, err error) {
	if f.API == nil {
		return nil, errNoAPI
	}
	claims, err := f.API.CoreV1().PersistentVolumeClaims("").List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, err
	}
	uses := func(c corev1.PersistentVolumeClaim) bool { return ptr.Deref(c.Spec.StorageClassName, "") == class }
	for _, c := range claims.Items {
		if uses(c) {
			users = append(users, title("PersistentVolumeClaim", c.ObjectMeta))
		}
	}
	sets, err := f.API.AppsV1().StatefulSets("").List(ctx, metav1.ListOptions{})
	if err != nil {
		return users, err
	}
	for _, s := range sets.Items {
		if slices.ContainsFunc(s.Spec.VolumeClaimTemplates, uses) {
			users = append(users, title("StatefulSet", s.ObjectMeta))
		}
	}
	return users, nil
}

func (f *finder) ingresses(ctx context.Context, class string) (users []string, err error) {
	if f.API == nil {
		return nil, errNoAPI
	}
	list, err := f.API.NetworkingV1().Ingresses("").List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, err
	}
	for _, i := range list.Items {
		if ptr.Deref(i.Spec.IngressClassName, i.Annotations["kubernetes.io/ingress.class"]) == class {
			users = append(users, title("Ingress", i.ObjectMeta))
		}
	}
	return users, nil
}

// autoscalers returns the HorizontalPodAutoscalers that read resource metrics.
func (f *finder) autoscalers(ctx context.Context) (users []string, err error) {
	if f.API == nil {
		return nil, errNoAPI
	}
	list, err := f.API.AutoscalingV2().HorizontalPodAutoscalers("").List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, err
	}
	for _, a := range list.Items {
		if slices.ContainsFunc(a.Spec.Metrics, func(m autoscalingv2.MetricSpec) bool { return m.Resource != nil || m.ContainerResource != nil }) {
			users = append(users, title("HorizontalPodAutoscaler", a.ObjectMeta))
		}
	}
	return users, nil
}

// addresses finds the Services that have an address of a MetalLB pool which the spec no longer contains.
func (f *finder) addresses(ctx context.Context, pool string) Withdrawal {
	w := Withdrawal{Code: "load-balancer-addresses", What: "load balancer addresses"}
	if f.API == nil {
		return withUsers(w, nil, errNoAPI)
	}
	list, err := f.API.CoreV1().Services("").List(ctx, metav1.ListOptions{})
	if err != nil {
		return withUsers(w, nil, err)
	}
	var users []string
	for _, s := range list.Items {
		for _, ingress := range s.Status.LoadBalancer.Ingress {
			ip, err := netip.ParseAddr(ingress.IP)
			if err == nil && s.Annotations["metallb.io/ip-allocated-from-pool"] == pool &&
				!slices.ContainsFunc(f.Spec.Spec.Addons.LoadBalancerPools(), func(p spec.AddressPool) bool { return p.Assigns(ip) }) {
				users, w.Unseen = append(users, title("Service", s.ObjectMeta)+" ("+ingress.IP+")"), "DNS records and clients that use these addresses"
			}
		}
	}
	return withUsers(w, users, nil)
}
