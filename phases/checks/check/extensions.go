package check

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"clusterctl/components/resource"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// JudgeExtensions names what people have added to the API and that does not do what they think: registered APIs that
// do not answer, with the namespaces whose deletion waits for them, network policies that nobody enforces, and volumes that
// drivers have left attached.
func JudgeExtensions(ctx context.Context, e *engine.Env) []finding.Finding {
	ctx, cancel := timescale.WithIdleTimeout(ctx, ReadinessTimeout)
	defer cancel()
	var out []finding.Finding
	for _, judge := range []func(context.Context, *engine.Env) ([]finding.Finding, error){judgeAPIs, judgePolicies, judgeExternalIPs, judgeAttachments} {
		found, err := judge(ctx, e)
		if err != nil { // the next question would have the same answer
			return append(out, finding.Finding{Check: "api", Severity: finding.SeverityWarning, Message: err.Error()})
		}
		out = append(out, found...)
	}
	return out
}

func judgeAPIs(ctx context.Context, e *engine.Env) ([]finding.Finding, error) {
	dead, err := e.Kube.DeadAPIs(ctx)
	if err != nil || len(dead) == 0 {
		return nil, err
	}
	stuck, err := e.Kube.StuckNamespaces(ctx)
	if err != nil {
		return nil, err
	}
	waits := ""
	if len(stuck) > 0 {
		waits = "; this blocks the deletion of namespaces: " + strings.Join(stuck, ", ")
	}
	var out []finding.Finding
	for _, a := range dead {
		out = append(out, finding.Finding{Check: "registered-apis", Severity: finding.SeverityError, Scope: finding.Scope{Namespace: a.Namespace},
			Message: fmt.Sprintf("APIService %s has been unavailable since %s: %s%s", a.Name, a.Since.UTC().Format(time.RFC3339), a.Message, waits),
			Remedy:  remedy.Do("restore its backend, or delete the APIService").Run("clusterctl", "kubectl", e.Cluster.Spec.Path, "--", "delete", "apiservice", a.Name)})
	}
	return out, nil
}

func judgePolicies(ctx context.Context, e *engine.Env) ([]finding.Finding, error) {
	pods := e.Cluster.Network()
	if !pods.Brought() || pods.Enforces {
		return nil, nil // the user's network may enforce them
	}
	list, err := e.Kube.NetworkingV1().NetworkPolicies(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("cannot list network policies: %w", err)
	}
	if len(list.Items) == 0 {
		return nil, nil
	}
	first := list.Items[0]
	return []finding.Finding{{Check: "network-policies", Severity: finding.SeverityWarning,
		Message: fmt.Sprintf("NetworkPolicies (%d in total, for example %s/%s) are not enforced: the %s network plugin allows all traffic",
			len(list.Items), first.Namespace, first.Name, pods.Name),
		Remedy: remedy.Do("set spec.network.networkPolicies: enforce, or install a policy controller (docs/guides/networking.md)")}}, nil
}

// judgeExternalIPs names Services that work, and that the API server would not take again.
func judgeExternalIPs(ctx context.Context, e *engine.Env) ([]finding.Finding, error) {
	if strings.Contains(e.Cluster.Spec.Spec.Kubernetes.APIServerArgs["disable-admission-plugins"], "DenyServiceExternalIPs") {
		return nil, nil
	}
	list, err := e.Kube.CoreV1().Services(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("cannot list services: %w", err)
	}
	i := slices.IndexFunc(list.Items, func(s corev1.Service) bool { return len(s.Spec.ExternalIPs) > 0 })
	if i < 0 {
		return nil, nil
	}
	return []finding.Finding{{Check: "external-ips", Severity: finding.SeverityWarning,
		Message: fmt.Sprintf("Service %s/%s uses externalIPs, which is a security risk; existing external IPs keep working, but the API server rejects new ones", list.Items[i].Namespace, list.Items[i].Name),
		Remedy: remedy.Do("use a load balancer or an Ingress instead").
			Then("to allow new external IPs, set spec.kubernetes.apiServerArgs: {disable-admission-plugins: DenyServiceExternalIPs}")}}, nil
}

// judgeAttachments names volumes that are attached to nodes which do not exist: their pods may start nowhere.
func judgeAttachments(ctx context.Context, e *engine.Env) ([]finding.Finding, error) {
	nodes, err := e.Kube.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("cannot list nodes: %w", err)
	}
	lost, err := kube.Attachments(ctx, e.Kube, func(node string) bool {
		return !slices.ContainsFunc(nodes.Items, func(n corev1.Node) bool { return n.Name == node })
	})
	var out []finding.Finding
	for _, a := range lost {
		f := finding.Finding{Check: "volumes", Severity: finding.SeverityWarning,
			Message: fmt.Sprintf("VolumeAttachment %s (driver %s) references the missing node %s, so the volume might fail to attach to another node", a.Name, a.Driver, a.Node),
			Remedy:  remedy.Do("check the driver's status").Run("clusterctl", "kubectl", e.Cluster.Spec.Path, "--", "describe", "volumeattachment", a.Name)}
		if a.Orphaned {
			f.Remedy = engine.Disown(e.Cluster.Spec.Path, []kube.Attachment{a})
		}
		out = append(out, f)
	}
	return out, err
}

// TurnedPolicies refuses to have network policies block that had no effect so far, or cease to block, in a cluster that
// runs, until the spec says what is meant: the default follows from how services are served.
func TurnedPolicies(ctx context.Context, e *engine.Env, facts resource.Facts) []finding.Finding {
	pods, said := e.Cluster.Network(), e.Cluster.Spec.Spec.Network.NetworkPolicies != ""
	if pods.Enforces == e.Cluster.Live.EnforcesPolicies || said || !pods.Brought() || !cluster.APIServerRuns(e.Cluster, facts) {
		return nil
	}
	ctx, cancel := timescale.WithIdleTimeout(ctx, ReadinessTimeout)
	defer cancel()
	list, err := e.Kube.NetworkingV1().NetworkPolicies(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	if err != nil {
		return unguarded(e.Cluster, "for NetworkPolicies", err)
	}
	if len(list.Items) == 0 {
		return nil
	}
	found := finding.Finding{Check: "network-policies", Severity: finding.SeverityError,
		Message: fmt.Sprintf("the cluster has NetworkPolicies (%d in total, for example %s/%s); ", len(list.Items), list.Items[0].Namespace, list.Items[0].Name)}
	if pods.Enforces {
		found.Message += "they are not enforced today, and enforcing them could block traffic; an explicit choice is required"
		found.Remedy = remedy.Do("to start enforcing them, set spec.network.networkPolicies: enforce").Then("to keep the current behavior, set spec.network.networkPolicies: ignore")
	} else {
		found.Message += fmt.Sprintf("this run would stop enforcing them, because the cluster still has an earlier default, which turns enforcement off when spec.network.kubeProxy is %q", e.Cluster.Spec.Spec.Network.KubeProxy)
		found.Remedy = remedy.Do("to keep enforcing them, set spec.network.networkPolicies: enforce").Then("to allow all traffic, set spec.network.networkPolicies: ignore")
	}
	return []finding.Finding{found}
}

// NewlyTokenless names rights that pods use by the default account of a namespace, in a cluster that runs: this up has them get no
// token for it any more when they are made again.
func NewlyTokenless(ctx context.Context, e *engine.Env, facts resource.Facts) []finding.Finding {
	accounts, err := cluster.DefaultAccounts(e.Cluster)
	if err != nil {
		return nil
	}
	loses := map[string]bool{}
	for _, r := range accounts {
		if have := facts[r.Key()]; have.Exists && have.Digest != r.Digest() {
			loses[r.(resource.Manifest).Object.GetNamespace()] = true
		}
	}
	if len(loses) == 0 {
		return nil
	}
	ctx, cancel := timescale.WithIdleTimeout(ctx, ReadinessTimeout)
	defer cancel()
	all := metav1.ListOptions{}
	wide, err := e.Kube.RbacV1().ClusterRoleBindings().List(ctx, all)
	if err != nil {
		return Unchecked("", "the bindings of default ServiceAccounts", err)
	}
	narrow, err := e.Kube.RbacV1().RoleBindings(metav1.NamespaceAll).List(ctx, all)
	if err != nil {
		return Unchecked("", "the bindings of default ServiceAccounts", err)
	}
	var used []string
	note := func(binding string, subjects []rbacv1.Subject) {
		if slices.ContainsFunc(subjects, func(s rbacv1.Subject) bool {
			return s.Kind == rbacv1.ServiceAccountKind && s.Name == "default" && loses[s.Namespace]
		}) {
			used = append(used, binding)
		}
	}
	for _, b := range wide.Items {
		note("ClusterRoleBinding "+b.Name, b.Subjects)
	}
	for _, b := range narrow.Items {
		note("RoleBinding "+b.Namespace+"/"+b.Name, b.Subjects)
	}
	if len(used) == 0 {
		return nil
	}
	return []finding.Finding{{Check: "default-accounts", Severity: finding.SeverityWarning,
		Message: "the default ServiceAccount's token will no longer be mounted automatically; new pods that use this account will lose the permissions granted by " + strings.Join(used, ", "),
		Remedy:  remedy.Do("give these pods a dedicated service account, or set automountServiceAccountToken to true in their pod specs (docs/guides/hardening.md)")}}
}

// JudgeWebhooks names admission webhooks that nobody answers for. They stop a run that moves pods: these would not
// leave their node, or not come up on another; and one by which a host joins whose node they refuse.
func JudgeWebhooks(c *cluster.Model, dead []kube.Webhook, planned []engine.Planned) []finding.Finding {
	moves := movesPods(planned)
	joins := slices.ContainsFunc(planned, registers)
	var out []finding.Finding
	for _, w := range dead {
		severity := finding.SeverityWarning
		if moves || joins && slices.Contains(w.Resources, schema.GroupResource{Resource: "nodes"}) {
			severity = finding.SeverityError
		}
		out = append(out, finding.Finding{Check: "webhooks", Severity: severity, Message: engine.Refuses(w), Scope: finding.Scope{Namespace: w.Namespace()}}.With(engine.Revive(c, w)))
	}
	return out
}

// deadWebhooks also stops a rolling reboot that drains nodes.
func deadWebhooks(_ context.Context, in Input) []finding.Finding {
	found := JudgeWebhooks(in.Cluster, in.Observed.Dead, in.Planned)
	for i, w := range in.Observed.Dead {
		if len(in.Drained) > 0 && slices.ContainsFunc(w.Resources, func(r schema.GroupResource) bool {
			return r.Group == "" && slices.Contains([]string{"nodes", "pods", "pods/eviction"}, r.Resource)
		}) {
			found[i].Severity = finding.SeverityError
		}
	}
	return found
}

// movesPods reports whether a plan has pods leave their nodes.
func movesPods(planned []engine.Planned) bool {
	return len(Evacuated(planned)) > 0 || slices.ContainsFunc(engine.Stages(planned), func(s engine.Stage) bool { return s.Drains })
}

// registers reports whether a phase waits for the node object of a host that has none.
func registers(p engine.Planned) bool {
	return slices.ContainsFunc(p.Waves, func(w engine.PlannedWave) bool {
		return slices.ContainsFunc(w.Batches, func(b plan.Batch) bool {
			return slices.ContainsFunc(b.Steps[""], func(s plan.Step) bool { return s.Key.Kind == resource.KindNode && s.Verb == plan.Create })
		})
	})
}
