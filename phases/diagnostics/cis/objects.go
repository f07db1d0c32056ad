package cis

import (
	"cmp"
	"context"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"clusterctl/phases/clients/kube"
	"clusterctl/pki"
	"clusterctl/provision/prose"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
	"clusterctl/provision/timescale"
)

// Cluster is what the benchmark asks of the API's objects and of the spec.
type Cluster struct {
	Spec       *spec.Cluster
	Enforced   bool // NetworkPolicies block
	Foreign    bool // the pod network is not ours, so nobody here knows whether they do
	roles      map[string][]rbacv1.PolicyRule
	bindings   []binding
	accounts   []corev1.ServiceAccount
	pods       []pod // outside kube-system
	namespaces []corev1.Namespace
	policies   []networkingv1.NetworkPolicy
}

// binding gives subjects a role; namespace is empty where that holds everywhere.
type binding struct {
	name, namespace, role string
	subjects              []rbacv1.Subject
}

// Look reads the objects.
func Look(ctx context.Context, api kubernetes.Interface, c *spec.Cluster, enforced, foreign bool) (Cluster, error) {
	out := Cluster{Spec: c, Enforced: enforced, Foreign: foreign, roles: map[string][]rbacv1.PolicyRule{}}
	ctx, stop := timescale.WithIdleTimeout(ctx, kube.RequestTimeout) // An API that hangs costs one timeout, not one for each list.
	defer stop()
	all, rbac := metav1.ListOptions{}, api.RbacV1()
	err := cmp.Or(
		kube.Each(ctx, rbac.ClusterRoles().List, all, func(r *rbacv1.ClusterRole) { out.roles["ClusterRole/"+r.Name] = r.Rules }),
		kube.Each(ctx, rbac.Roles("").List, all, func(r *rbacv1.Role) { out.roles["Role/"+r.Namespace+"/"+r.Name] = r.Rules }),
		kube.Each(ctx, rbac.ClusterRoleBindings().List, all, func(b *rbacv1.ClusterRoleBinding) { out.addBinding(b.ObjectMeta, b.RoleRef, b.Subjects) }),
		kube.Each(ctx, rbac.RoleBindings("").List, all, func(b *rbacv1.RoleBinding) { out.addBinding(b.ObjectMeta, b.RoleRef, b.Subjects) }),
		kube.Each(ctx, api.CoreV1().ServiceAccounts("").List, all, func(a *corev1.ServiceAccount) { out.accounts = append(out.accounts, *a) }),
		kube.EachPod(ctx, api, metav1.NamespaceAll, all, out.addPod),
		kube.Each(ctx, api.CoreV1().Namespaces().List, all, func(n *corev1.Namespace) { out.namespaces = append(out.namespaces, *n) }),
		kube.Each(ctx, api.NetworkingV1().NetworkPolicies("").List, all, func(p *networkingv1.NetworkPolicy) { out.policies = append(out.policies, *p) }),
	)
	return out, err
}

func (c *Cluster) addBinding(m metav1.ObjectMeta, ref rbacv1.RoleRef, subjects []rbacv1.Subject) {
	role := "ClusterRole/" + ref.Name
	if ref.Kind == "Role" {
		role = "Role/" + m.Namespace + "/" + ref.Name
	}
	c.bindings = append(c.bindings, binding{m.Name, m.Namespace, role, subjects})
}

// whoMay returns who can do one of these things beside the system and the cluster's administrators.
func whoMay(verbs []string, group string, resources ...string) func(Cluster) string {
	return func(c Cluster) string {
		var out []string
		for _, b := range c.bindings {
			if !slices.ContainsFunc(c.roles[b.role], func(r rbacv1.PolicyRule) bool { return allows(r, verbs, group, resources) }) {
				continue
			}
			for _, s := range b.subjects {
				if name := strings.Trim(s.Namespace+"/"+s.Name, "/"); !ours(s) && !slices.Contains(out, name) {
					out = append(out, name)
				}
			}
		}
		return some("granted to:", out)
	}
}

func allows(r rbacv1.PolicyRule, verbs []string, group string, resources []string) bool {
	has := func(list []string, wants ...string) bool {
		return slices.ContainsFunc(list, func(have string) bool { return have == "*" || slices.Contains(wants, have) })
	}
	return has(r.Verbs, verbs...) && has(r.APIGroups, group) && has(r.Resources, resources...) && len(r.ResourceNames) == 0
}

// ours are the system's own subjects, and the administrators that the cluster was founded with.
func ours(s rbacv1.Subject) bool {
	everybody := []string{"system:anonymous", "system:unauthenticated", "system:authenticated", "system:serviceaccounts"}
	if slices.Contains(everybody, s.Name) || strings.HasPrefix(s.Name, "system:serviceaccount") && !strings.Contains(s.Name, ":"+metav1.NamespaceSystem) {
		return false
	}
	return strings.HasPrefix(s.Name, "system:") || strings.HasPrefix(s.Name, "clusterctl:") || s.Name == pki.AdminsGroup || s.Namespace == metav1.NamespaceSystem
}

// some lists a few of many; nothing where there are none.
func some(before string, list []string) string {
	if len(list) == 0 {
		return ""
	}
	slices.Sort(list)
	return before + " " + prose.AtMost(5, list)
}

func hasIssuer(c Cluster) string {
	if len(c.Spec.Spec.Authentication.JWT)+len(c.users()) == 0 {
		return "no OIDC issuer is configured (spec.authentication.jwt)"
	}
	return ""
}

// users is the webhook that knows them, where there is one.
func (c Cluster) users() []string {
	if w := c.Spec.Spec.Authentication.Webhook; w != nil {
		return []string{w.ConfigPath}
	}
	return nil
}

func administrators(c Cluster) string {
	var out []string
	for _, b := range c.bindings {
		for _, s := range b.subjects {
			if b.role == "ClusterRole/cluster-admin" && !ours(s) {
				out = append(out, s.Name)
			}
		}
	}
	return some("bound to cluster-admin:", out)
}

func wildcards(c Cluster) string {
	var out []string
	for name, rules := range c.roles {
		short := name[strings.LastIndex(name, "/")+1:]
		if strings.HasPrefix(short, "system:") || short == "cluster-admin" || strings.HasPrefix(name, "Role/"+metav1.NamespaceSystem) {
			continue
		}
		if slices.ContainsFunc(rules, func(r rbacv1.PolicyRule) bool {
			return slices.Contains(slices.Concat(r.Verbs, r.APIGroups, r.Resources), "*")
		}) {
			out = append(out, name)
		}
	}
	return some("roles with *:", out)
}

func defaultAccounts(c Cluster) string {
	var out []string
	for _, a := range c.accounts {
		if a.Name == "default" && (a.AutomountServiceAccountToken == nil || *a.AutomountServiceAccountToken) {
			out = append(out, a.Namespace)
		}
	}
	return some("the default service account token is automounted in namespaces:", out)
}

// pod is what the rules need to know about a pod.
type pod struct {
	namespace, name                        string
	token, secretVariables, withoutContext bool
}

func (c *Cluster) addPod(p *corev1.Pod) {
	if p.Namespace == metav1.NamespaceSystem {
		return
	}
	c.pods = append(c.pods, pod{
		namespace: p.Namespace, name: p.Name,
		token: slices.ContainsFunc(p.Spec.Volumes, func(v corev1.Volume) bool { return strings.HasPrefix(v.Name, "kube-api-access-") }),
		secretVariables: slices.ContainsFunc(p.Spec.Containers, func(c corev1.Container) bool {
			return slices.ContainsFunc(c.Env, func(e corev1.EnvVar) bool { return e.ValueFrom != nil && e.ValueFrom.SecretKeyRef != nil }) ||
				slices.ContainsFunc(c.EnvFrom, func(e corev1.EnvFromSource) bool { return e.SecretRef != nil })
		}),
		withoutContext: (p.Spec.SecurityContext == nil || reflect.ValueOf(*p.Spec.SecurityContext).IsZero()) &&
			slices.ContainsFunc(p.Spec.Containers, func(c corev1.Container) bool { return c.SecurityContext == nil }),
	})
}

// peoples are pods that are not the cluster's own.
func (c Cluster) peoples(wrong func(pod) bool) []string {
	var out []string
	for _, p := range c.pods {
		if wrong(p) {
			out = append(out, p.namespace+"/"+p.name)
		}
	}
	return out
}

func tokens(c Cluster) string {
	return some("pods with a service account token:", c.peoples(func(p pod) bool { return p.token }))
}

func secretsInEnvironment(c Cluster) string {
	return some("pods that use Secrets as environment variables:", c.peoples(func(p pod) bool { return p.secretVariables }))
}

func withoutContext(c Cluster) string {
	return some("pods without a securityContext:", c.peoples(func(p pod) bool { return p.withoutContext }))
}

func inDefault(c Cluster) string {
	return some("pods in the default namespace:", c.peoples(func(p pod) bool { return p.namespace == metav1.NamespaceDefault }))
}

// enforces wants a pod security level of every namespace but the cluster's own.
func enforces(least string) func(Cluster) string {
	levels := []string{"privileged", "baseline", "restricted"}
	return func(c Cluster) string {
		var out []string
		for _, n := range c.namespaces {
			level := n.Labels["pod-security.kubernetes.io/enforce"]
			if level == "" {
				level = c.Spec.Spec.Kubernetes.PodSecurity
			}
			if n.Name != metav1.NamespaceSystem && slices.Index(levels, level) < slices.Index(levels, least) {
				out = append(out, n.Name)
			}
		}
		return some("not enforced in namespaces:", out)
	}
}

func enforcedPolicies(c Cluster) string {
	switch {
	case c.Foreign:
		return "depends on your CNI"
	case c.Enforced:
		return ""
	}
	return "enforcement is disabled (spec.network.networkPolicies)"
}

func openNamespaces(c Cluster) string {
	var out []string
	for _, n := range c.namespaces {
		system := slices.Contains([]string{metav1.NamespaceSystem, metav1.NamespacePublic, corev1.NamespaceNodeLease}, n.Name)
		if !system && !slices.ContainsFunc(c.policies, func(p networkingv1.NetworkPolicy) bool { return p.Namespace == n.Name }) {
			out = append(out, n.Name)
		}
	}
	return some("namespaces without a NetworkPolicy:", out)
}

// What to do about several items.
var (
	rights = remedy.Do("delete unused bindings and restrict roles to specific resources")
	levels = remedy.Do("label these namespaces with pod-security.kubernetes.io/enforce=restricted")
)

// policyRules are about what people do in the cluster. Most are theirs to judge.
func policyRules() []rule {
	const authorization, certificates, admission = "rbac.authorization.k8s.io", "certificates.k8s.io", "admissionregistration.k8s.io"
	create, change := []string{"create"}, []string{"create", "update", "patch"}
	return []rule{
		{number: "5.1.1", text: "cluster-admin bindings are limited", cluster: administrators, judged: rights},
		{number: "5.1.2", text: "access to Secrets is limited", cluster: whoMay([]string{"get", "list", "watch"}, "", "secrets"), judged: rights},
		{number: "5.1.3", text: "roles do not use wildcards", cluster: wildcards, judged: rights},
		{number: "5.1.4", text: "permission to create pods is limited", cluster: whoMay(create, "", "pods"), judged: rights},
		{number: "5.1.5", text: "default service accounts do not automount tokens", cluster: defaultAccounts, judged: remedy.Do("use dedicated service accounts for pods that call the API, and disable token automounting for the default service accounts")},
		{number: "5.1.6", text: "service account tokens are mounted only when needed", cluster: tokens, judged: remedy.Do("set automountServiceAccountToken to false in pods that do not call the API")},
		{number: "5.1.7", text: "the system:masters group is not used", cluster: masters, mend: remedy.Do("delete these bindings")},
		{number: "5.1.8", text: "bind and escalate permissions are limited", cluster: whoMay([]string{"bind", "escalate"}, authorization, "clusterroles", "roles"), judged: rights},
		{number: "5.1.9", text: "permission to create PersistentVolumes is limited", cluster: whoMay(create, "", "persistentvolumes"), judged: rights},
		{number: "5.1.10", text: "access to nodes/proxy is limited", cluster: whoMay([]string{"get", "create"}, "", "nodes/proxy"), judged: rights},
		{number: "5.1.11", text: "permission to approve CSRs is limited", cluster: whoMay(change, certificates, "certificatesigningrequests/approval"), judged: rights},
		{number: "5.1.12", text: "permission to change webhook configurations is limited", cluster: whoMay(change, admission, "validatingwebhookconfigurations", "mutatingwebhookconfigurations"), judged: rights},
		{number: "5.1.13", text: "permission to create service account tokens is limited", cluster: whoMay(create, "", "serviceaccounts/token"), judged: rights},
		{number: "5.1.14", text: "kubelet monitoring does not use the nodes/proxy permission", cluster: whoMay(create, "", "nodes/proxy"), judged: rights},
		{number: "5.2.1", text: "a pod admission policy is active", cluster: enforces("baseline"), judged: levels},
		{number: "5.2.2", text: "privileged containers are rejected", cluster: enforces("baseline"), judged: levels},
		{number: "5.2.3", text: "hostPID pods are rejected", cluster: enforces("baseline"), judged: levels},
		{number: "5.2.4", text: "hostIPC pods are rejected", cluster: enforces("baseline"), judged: levels},
		{number: "5.2.5", text: "hostNetwork pods are rejected", cluster: enforces("baseline"), judged: levels},
		{number: "5.2.6", text: "containers with allowPrivilegeEscalation are rejected", cluster: enforces("restricted"), judged: levels},
		{number: "5.2.7", text: "root containers are rejected", cluster: enforces("restricted"), judged: levels},
		{number: "5.2.8", text: "containers with NET_RAW are rejected", cluster: enforces("restricted"), judged: levels},
		{number: "5.2.9", text: "containers with added capabilities are rejected", cluster: enforces("restricted"), judged: levels},
		{number: "5.2.10", text: "Windows HostProcess containers are rejected", none: "there are no Windows nodes"},
		{number: "5.2.11", text: "hostPath volumes are rejected", cluster: enforces("baseline"), judged: levels},
		{number: "5.2.12", text: "host ports are rejected", cluster: enforces("baseline"), judged: levels},
		{number: "5.2.13", text: "containers with an unmasked /proc are rejected", cluster: enforces("baseline"), judged: levels},
		{number: "5.3.1", text: "NetworkPolicies are enforced", cluster: enforcedPolicies, judged: remedy.Do("check that your CNI enforces NetworkPolicies").Then("with flannel, set spec.network.networkPolicies: enforce")},
		{number: "5.3.2", text: "every namespace has a NetworkPolicy", cluster: openNamespaces, judged: remedy.Do("in each of these namespaces, add a NetworkPolicy that denies unneeded traffic")},
		{number: "5.4.1", text: "Secrets are mounted as files", cluster: secretsInEnvironment, judged: remedy.Do("mount the Secrets as volumes in these pods")},
		{number: "5.4.2", text: "Secrets are kept in an external store (optional)", cluster: func(Cluster) string { return "cannot be checked automatically" }, judged: remedy.Do("if you use an external secret store, install an operator that reads from it")},
		{number: "5.5.1", text: "image provenance is verified", cluster: func(Cluster) string { return "clusterctl does not verify workload images" }, judged: remedy.Do("install a signature-verifying admission webhook through spec.addons")},
		{number: "5.6.1", text: "namespaces separate teams", cluster: func(Cluster) string { return "cannot be checked automatically" }, judged: remedy.Do("create a namespace for each team")},
		{number: "5.6.2", text: "the default seccomp profile is applied", none: "the kubelet applies the profile to all pods (see item 4.2.14)"},
		{number: "5.6.3", text: "pods set a securityContext", cluster: withoutContext, judged: remedy.Do("add a securityContext to the pod templates")},
		{number: "5.6.4", text: "the default namespace is not used", cluster: inDefault, judged: remedy.Do("move the pods to a dedicated namespace")},
	}
}

func masters(c Cluster) string {
	var out []string
	for _, b := range c.bindings {
		for _, s := range b.subjects {
			if s.Name == "system:masters" && b.name != "cluster-admin" {
				out = append(out, b.name)
			}
		}
	}
	return some("bindings to system:masters:", out)
}
