package check

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"clusterctl/phases/clients/kube"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/report/finding"
	"clusterctl/provision"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

const localVolumesCheck = "local-volumes"

// localVolume is a PersistentVolume whose data lies on the disk of a host.
type localVolume struct {
	host, name string
	claim      *corev1.ObjectReference // nil unless a PVC that outlives its pods uses the volume
	pods       []string                // that use the PVC
	unlocated  bool                    // the volume names no node and no pod uses it, so its data can be on any host
}

// volumesOn returns the volumes whose data is on one of the hosts, except those that Kubernetes is going to delete anyway.
func volumesOn(ctx context.Context, api kubernetes.Interface, hosts []string) (out []localVolume, err error) {
	volumes, err := api.CoreV1().PersistentVolumes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("cannot list the volumes: %w", err)
	}
	for _, v := range volumes.Items {
		holders := slices.DeleteFunc(slices.Clone(hosts), func(host string) bool { return !onlyOn(v, host) })
		followsPods := (v.Spec.HostPath != nil || v.Spec.Local != nil) && v.Spec.ClaimRef != nil && !pinned(v)
		if len(holders) == 0 && !followsPods {
			continue
		}
		found := localVolume{name: v.Name}
		var users []corev1.Pod
		if v.Spec.ClaimRef != nil {
			var kept bool
			if kept, users, err = isKept(ctx, api, *v.Spec.ClaimRef); err != nil {
				return out, err
			}
			if kept {
				found.claim = v.Spec.ClaimRef
			}
		}
		if found.claim == nil && v.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimDelete {
			continue
		}
		var nodes []string
		for _, p := range users {
			if found.pods = append(found.pods, p.Name); p.Spec.NodeName != "" {
				nodes = append(nodes, p.Spec.NodeName)
			}
		}
		if followsPods {
			found.unlocated = len(nodes) == 0
			holders = slices.DeleteFunc(slices.Clone(hosts), func(host string) bool { return !found.unlocated && !slices.Contains(nodes, host) })
		}
		for _, found.host = range holders {
			out = append(out, found)
		}
	}
	return out, nil
}

// isKept reports whether a claim outlives its pods, and which these are: nobody has deleted it, and none of them owns it
// (Kubernetes, "Ephemeral Volumes").
func isKept(ctx context.Context, api kubernetes.Interface, claim corev1.ObjectReference) (kept bool, pods []corev1.Pod, err error) {
	c, err := api.CoreV1().PersistentVolumeClaims(claim.Namespace).Get(ctx, claim.Name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return false, nil, nil
	}
	if err != nil {
		return false, nil, fmt.Errorf("cannot get PVC %s/%s: %w", claim.Namespace, claim.Name, err)
	}
	if claim.UID != "" && claim.UID != c.UID { // A later PVC has the same name.
		return false, nil, nil
	}
	pods, err = kube.ClaimUsers(ctx, api, claim)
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
		return !slices.ContainsFunc(slices.Concat(t.MatchExpressions, t.MatchFields), func(r corev1.NodeSelectorRequirement) bool {
			return r.Operator == corev1.NodeSelectorOpIn && slices.Equal(r.Values, []string{node})
		})
	})
}

// pinned reports whether a volume's affinity selects a single node by its name.
func pinned(v corev1.PersistentVolume) bool {
	if v.Spec.NodeAffinity == nil || v.Spec.NodeAffinity.Required == nil {
		return false
	}
	for _, term := range v.Spec.NodeAffinity.Required.NodeSelectorTerms {
		for _, r := range slices.Concat(term.MatchExpressions, term.MatchFields) {
			if (r.Key == corev1.LabelHostname || r.Key == metav1.ObjectNameField) && len(r.Values) == 1 && onlyOn(v, r.Values[0]) {
				return true
			}
		}
	}
	return false
}

// diskFate is what a run does to the disk of a node that the cluster no longer has afterwards.
type diskFate int

const (
	diskKept    diskFate = iota // a working host leaves the cluster, and keeps its disk
	diskDead                    // the machine is gone, or it is an SSH host that is down
	diskSpared                  // the command was not asked to remove the host, and leaves its machine to up
	diskDeleted                 // the machine is deleted
)

// DeletedMachines returns the hosts whose machines a provider's plan deletes.
func DeletedMachines(changes []provision.Change) (out []string) {
	for _, c := range changes {
		if c.Kind == "host" && c.Verb == provision.Delete {
			out = append(out, c.Name)
		}
	}
	return out
}

// abandonedDisks returns the nodes whose disks the cluster no longer has after the run, whether or not they accept a login.
func abandonedDisks(in Input) map[string]diskFate {
	c, out := in.Cluster, map[string]diskFate{}
	for _, h := range c.InScope(c.Demoted()) {
		out[h.Name] = diskKept
	}
	deleted := DeletedMachines(in.Provider)
	for _, name := range deleted {
		if !c.Deferral.Limits(name) {
			out[name] = diskDeleted
		}
	}
	for _, l := range c.Departing() {
		switch name := l.Host.Name; {
		case l.Host.Role == inventory.Etcd:
			delete(out, name)
		case c.Deferral.Limits(name):
			out[name] = diskSpared
		case slices.Contains(deleted, name):
		case l.Away && !c.OnStandby(name) && !c.Hosts[name].NodeReady:
			out[name] = diskDead
		default:
			out[name] = diskKept
		}
	}
	if name := c.MachineToDelete(); name != "" && c.Replace.Gone {
		out[name] = diskDead
	} else if name != "" {
		out[name] = diskDeleted
	}
	return out
}

// namesHost reports whether a flag or spec.allowRemove consents to the loss of a host's data.
func (in Input) namesHost(name string) bool {
	return slices.Contains(in.AllowRemove, name) || slices.Contains(in.Cluster.Spec.Spec.AllowRemove, name)
}

// judgeVolume returns the finding for a volume, or nil if the run harms neither its data nor its users.
func judgeVolume(in Input, v localVolume, fate diskFate) []finding.Finding {
	path := in.Cluster.Spec.Path
	subject, users := "PersistentVolume "+v.name, ""
	discard := remedy.Do("delete the volume").Run("clusterctl", "kubectl", path, "--", "delete", "pv", v.name)
	if v.claim != nil {
		subject, users = fmt.Sprintf("PVC %s/%s", v.claim.Namespace, v.claim.Name), "; pods that use it: "+cmp.Or(strings.Join(v.pods, ", "), "none")
		discard = remedy.Do("delete the PVC").Run("clusterctl", "kubectl", path, "--", "delete", "pvc", v.claim.Name, "-n", v.claim.Namespace, "--wait=false")
	}
	place := "exists only on this host"
	if v.unlocated {
		place = "is in a hostPath directory, which may be on this host,"
	}
	f := finding.Finding{Host: v.host, Check: localVolumesCheck, Severity: finding.SeverityWarning,
		Message: fmt.Sprintf("the data of %s %s and would be lost%s", subject, place, users)}
	switch {
	case fate == diskSpared:
		f.Message = fmt.Sprintf("the data of %s %s and stays on its disk, where pods cannot use it%s", subject, place, users)
	case fate != diskDeleted && (v.claim == nil || v.unlocated):
		return nil
	case fate == diskDead:
		f.Remedy = remedy.Join(remedy.Do("to keep the data, repair the machine instead"), discard.After("otherwise ")).Then("then delete the pods that use the PVC, so that they are recreated")
	case !in.namesHost(v.host):
		f.Severity, f.Unwaivable = finding.SeverityError, fate == diskDeleted
		f.Remedy = remedy.Join(discard.After("back up the data and "), acceptLoss(in.Cluster, v.host))
	}
	return []finding.Finding{f}
}

// acceptLoss says how to consent to the loss of a host's data.
func acceptLoss(c *cluster.Model, host string) remedy.Steps {
	if _, stays := c.Inventory.Get(host); stays {
		return remedy.Do("to accept the data loss instead, add --allow-remove %s", host)
	}
	return remedy.Do("to accept the data loss instead, add %s to spec.allowRemove, or run", host).Run("clusterctl", "up", c.Spec.Path, "--allow-remove", host)
}

// HoldsVolumes reports whether the checks found the data of a volume or a data disk on a host.
func HoldsVolumes(found []finding.Finding, host string) bool {
	return slices.ContainsFunc(found, func(f finding.Finding) bool { return f.Code == localVolumesCheck && f.Host == host })
}

// localVolumes reports data that would be deleted with a host that is removed or recreated. A failed query blocks the run,
// except if the whole API is down: the run then repairs the API and repeats this check before it removes a host.
func localVolumes(ctx context.Context, in Input) (out []finding.Finding) {
	fates := abandonedDisks(in)
	hosts := slices.Sorted(maps.Keys(fates))
	if len(hosts) == 0 {
		return nil
	}
	ctx, cancel := timescale.WithIdleTimeout(ctx, ReadinessTimeout)
	defer cancel()
	var volumes []localVolume
	err := in.Observed.APIError
	if !in.Cluster.Etcd.Condition.Unavailable() {
		volumes, err = volumesOn(ctx, in.Kube, hosts)
	}
	for _, v := range volumes {
		out = append(out, judgeVolume(in, v, fates[v.host])...)
	}
	if err == nil {
		return out
	}
	unknown := finding.Finding{Check: "api", Severity: finding.SeverityWarning,
		Message: fmt.Sprintf("cannot check for local PersistentVolumes on %s: %v", strings.Join(hosts, ", "), err)}
	replaced, _ := in.Cluster.Inventory.Get(in.Cluster.MachineToDelete()) // Its machine is deleted before any repair of the API.
	if replaced.Role == inventory.Worker && !in.Cluster.Replace.Gone || apiResponds(in) && cluster.APIServerRuns(in.Cluster, in.Cluster.Facts) {
		unknown.Severity = finding.SeverityError
	}
	return append(out, unknown)
}
