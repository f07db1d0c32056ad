package check

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"clusterctl/phases/cluster"
	"clusterctl/phases/finding"
	"clusterctl/phases/kube"
	"clusterctl/provision"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// foreseeLost returns an error for each claim whose volume exists only on one of the hosts, and a warning if that host is in dead.
func foreseeLost(ctx context.Context, api kubernetes.Interface, path string, hosts []string, dead ...string) (out []finding.Finding, err error) {
	volumes, err := api.CoreV1().PersistentVolumes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("cannot list the volumes: %w", err)
	}
	for _, v := range volumes.Items {
		i := slices.IndexFunc(hosts, func(host string) bool { return onlyOn(v, host) })
		if i < 0 || v.Spec.ClaimRef == nil {
			continue
		}
		claim := *v.Spec.ClaimRef
		kept, pods, err := isKept(ctx, api, claim)
		if err != nil {
			return out, err
		}
		if !kept {
			continue
		}
		end := remedy.Textf("clusterctl kubectl %s -- delete pvc %s -n %s --wait=false", path, claim.Name, claim.Namespace)
		f := finding.Finding{Host: hosts[i], Check: "local-volumes", Severity: finding.SeverityError,
			Message: fmt.Sprintf("the data of PVC %s/%s exists only on this host and would be lost; pods that use it: %s",
				claim.Namespace, claim.Name, cmp.Or(strings.Join(pods, ", "), "none")),
			Remedy: remedy.Textf("back up the data and delete the PVC: %s; to accept the data loss instead, set spec.host.ignorePreflight: [local-volumes]", end)}
		if slices.Contains(dead, f.Host) {
			f.Severity = finding.SeverityWarning
			f.Remedy = remedy.Textf("to keep the data, repair the machine instead; otherwise delete the PVC: %s; then delete the pods that use the PVC, so that they are recreated", end)
		}
		out = append(out, f)
	}
	return out, nil
}

// isKept reports whether a claim outlives its pods, and which these are: nobody has deleted it, and none of them owns it
// (Kubernetes, "Ephemeral Volumes").
func isKept(ctx context.Context, api kubernetes.Interface, claim corev1.ObjectReference) (kept bool, pods []string, err error) {
	c, err := api.CoreV1().PersistentVolumeClaims(claim.Namespace).Get(ctx, claim.Name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return false, nil, nil
	}
	if err != nil {
		return false, nil, fmt.Errorf("cannot get PVC %s/%s: %w", claim.Namespace, claim.Name, err)
	}
	users, err := kube.ClaimUsers(ctx, api, claim)
	for _, p := range users {
		pods = append(pods, p.Name)
	}
	owner := metav1.GetControllerOf(c)
	return c.DeletionTimestamp == nil && (owner == nil || owner.Kind != "Pod"), pods, err
}

// onlyOn reports whether a volume can be used on a node and on no other. Each driver of local disks has a label of its own for
// nodes, and their names in it.
func onlyOn(v corev1.PersistentVolume, node string) bool {
	if v.Spec.NodeAffinity == nil || v.Spec.NodeAffinity.Required == nil {
		return false
	}
	terms := v.Spec.NodeAffinity.Required.NodeSelectorTerms // one of them must fit
	return len(terms) > 0 && !slices.ContainsFunc(terms, func(t corev1.NodeSelectorTerm) bool {
		return !slices.ContainsFunc(t.MatchExpressions, func(r corev1.NodeSelectorRequirement) bool {
			return r.Operator == corev1.NodeSelectorOpIn && slices.Equal(r.Values, []string{node})
		})
	})
}

// abandonedDisks returns the nodes whose disks the cluster no longer has after the run, whether or not they accept a login.
// dead lists those for which the run destroys nothing: the machine is gone, or it is an SSH host that is down and keeps its disk.
func abandonedDisks(in Input) (hosts, dead []string) {
	c := in.Cluster
	hosts = inventory.Inventory{Hosts: c.InScope(c.Demoted())}.Names()
	if name := c.MachineToDelete(); name != "" {
		if hosts = append(hosts, name); c.Replace.Gone {
			dead = append(dead, name)
		}
	}
	for _, l := range c.Leaving {
		name := l.Host.Name
		if l.Host.Role == inventory.Etcd {
			continue
		}
		// After a restore, the Node's condition is that of the backup.
		down := l.Away && !c.OnStandby(name) && (!c.Hosts[name].NodeReady || in.Operation == AfterRestore)
		deleted := slices.ContainsFunc(in.Provider, func(p provision.Change) bool { return p.Kind == "host" && p.Name == name && p.Verb == provision.Delete })
		if hosts = append(hosts, name); down && !deleted {
			dead = append(dead, name)
		}
	}
	return hosts, dead
}

// localVolumes reports data that would be deleted with a host that is removed or recreated. A failed query blocks the run,
// except if the whole API is down: the run then repairs the API and repeats this check before it removes a host.
func localVolumes(ctx context.Context, in Input) []finding.Finding {
	hosts, dead := abandonedDisks(in)
	if len(hosts) == 0 {
		return nil
	}
	ctx, cancel := timescale.WithTimeout(ctx, readinessTimeout)
	defer cancel()
	var out []finding.Finding
	err := in.Observed.APIError
	if !in.Observed.EtcdDown {
		out, err = foreseeLost(ctx, in.Kube, in.Cluster.Spec.Path, hosts, dead...)
	}
	if err == nil {
		return out
	}
	unknown := finding.Finding{Check: "api", Severity: finding.SeverityWarning,
		Message: fmt.Sprintf("cannot check for local PersistentVolumes on %s: %v", strings.Join(slices.Compact(hosts), ", "), err)}
	replaced, _ := in.Cluster.Inventory.Get(in.Cluster.MachineToDelete()) // Its machine is deleted before any repair of the API.
	if replaced.Role == inventory.Worker && !in.Cluster.Replace.Gone || apiResponds(in) && cluster.APIServerRuns(in.Cluster, in.Cluster.Facts) {
		unknown.Severity = finding.SeverityError
	}
	return append(out, unknown)
}
