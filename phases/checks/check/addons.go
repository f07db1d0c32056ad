package check

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components/resource"
	"clusterctl/phases/engine"
	"clusterctl/phases/engine/gate"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// JudgeAddons warns of people's own add-ons that this run has not changed and that are out of order.
func JudgeAddons(ctx context.Context, e *engine.Env) []finding.Finding {
	ctx, cancel := timescale.WithIdleTimeout(ctx, ReadinessTimeout)
	defer cancel()
	var out []finding.Finding
	for _, a := range e.Addons() {
		if !a.Own || e.Changed(a.Objects) {
			continue
		}
		for _, r := range a.Objects {
			for _, c := range gate.Workloads(e, a.Title, []resource.Resource{r}) {
				if err := c.Check(ctx); err != nil {
					kind, namespace, name := resource.NoObject{Name: r.Key().Name}.Object()
					out = append(out, finding.Finding{Check: "addons", Severity: finding.SeverityWarning, Message: fmt.Sprintf("add-on %s: %v", a.Title, err), Scope: finding.Scope{Namespace: namespace},
						Remedy: remedy.Do("find out why").Run("clusterctl", "doctor", e.Cluster.Spec.Path, "--for", strings.ToLower(kind.Kind)+"/"+namespace+"/"+name)})
				}
			}
		}
	}
	return out
}

// JudgeRoles warns of roles that the spec gives to somebody and that do not exist: these give nothing.
func JudgeRoles(ctx context.Context, e *engine.Env) []finding.Finding {
	given := map[string]bool{}
	for _, a := range e.Cluster.Spec.Spec.Access {
		given[a.Role] = true
	}
	if len(given) == 0 {
		return nil
	}
	ctx, cancel := timescale.WithIdleTimeout(ctx, ReadinessTimeout)
	defer cancel()
	roles, err := e.Kube.RbacV1().ClusterRoles().List(ctx, metav1.ListOptions{})
	if err != nil {
		return Unchecked("", "the roles in spec.access", err)
	}
	for _, r := range roles.Items {
		delete(given, r.Name)
	}
	var out []finding.Finding
	for _, name := range slices.Sorted(maps.Keys(given)) {
		out = append(out, finding.Finding{Check: "access", Severity: finding.SeverityWarning, Message: fmt.Sprintf("spec.access references the role %s, which does not exist", name),
			Remedy: remedy.Do("list the available roles").Run("clusterctl", "kubectl", e.Cluster.Spec.Path, "--", "get", "clusterroles")})
	}
	return out
}
