package check

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/phases/model/cluster"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/inventory"
	"clusterctl/provision/prose"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// zoneLoss is the last node of a zone that runs workloads and that a run removes.
type zoneLoss struct {
	host, zone string
	temporary  bool // the host is recreated in the same zone
	taints     []inventory.Taint
}

// zoneLosses returns the zones that a run leaves without a node for workloads, and the zones that keep one throughout.
func zoneLosses(c *cluster.Model) (lost []zoneLoss, kept []string) {
	if len(c.Spec.Spec.Provider.Zones()) == 0 {
		return nil, nil
	}
	runsWorkloads := func(h inventory.Host) bool {
		return h.Role == inventory.Worker || h.Role == inventory.ControlPlane && c.Spec.PlanesSchedulable()
	}
	var staying []inventory.Host
	for _, h := range c.Inventory.Hosts {
		switch zone := h.Place.Zone; {
		case !runsWorkloads(h):
		case h.Name == c.MachineToDelete():
			next := zone
			if allowed := c.Spec.Spec.Provider.Pool(h.Pool).Zones; len(allowed) > 0 && !slices.Contains(allowed, zone) {
				next = allowed[0]
			}
			lost = append(lost, zoneLoss{h.Name, zone, cmp.Or(c.Spec.Spec.Provider.Cloud().NewZones[h.Name], next) == zone, h.Taints})
		default:
			kept, staying = append(kept, zone), append(staying, h)
		}
	}
	for _, l := range c.Departing() {
		if zone := l.Host.Place.Zone; runsWorkloads(l.Host) && !slices.ContainsFunc(lost, func(z zoneLoss) bool { return z.zone == zone && slices.Equal(z.taints, l.Host.Taints) }) {
			lost = append(lost, zoneLoss{host: l.Host.Name, zone: zone, taints: l.Host.Taints})
		}
	}
	return slices.DeleteFunc(lost, func(l zoneLoss) bool { return slices.ContainsFunc(staying, l.isCoveredBy) }), kept
}

// isCoveredBy reports whether a host is in the same zone, and has no further taint that keeps pods away.
func (l zoneLoss) isCoveredBy(h inventory.Host) bool {
	repels := func(t inventory.Taint) bool {
		return t.Effect != string(corev1.TaintEffectPreferNoSchedule) && !slices.Contains(l.taints, t)
	}
	return h.Place.Zone == l.zone && !slices.ContainsFunc(h.Taints, repels)
}

// zoneVolumes reports bound volumes whose zone loses its last node. If the API is down, the run repairs it and repeats
// this check before it removes a host.
func zoneVolumes(ctx context.Context, in Input) []finding.Finding {
	lost, kept := zoneLosses(in.Cluster)
	if len(lost) == 0 {
		return nil
	}
	ctx, cancel := timescale.WithIdleTimeout(ctx, ReadinessTimeout)
	defer cancel()
	volumes, err := in.Kube.CoreV1().PersistentVolumes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return []finding.Finding{{Check: "api", Severity: finding.SeverityError, Message: fmt.Sprintf("cannot check for PersistentVolumes in zone %s: %v", lost[0].zone, err)}}
	}
	return strandedVolumes(volumes.Items, lost, kept, slices.Concat(in.AllowRemove, in.Cluster.Spec.Spec.AllowRemove), in.Cluster.Spec.Path)
}

func strandedVolumes(volumes []corev1.PersistentVolume, lost []zoneLoss, kept, allowed []string, path string) (out []finding.Finding) {
	for _, l := range lost {
		var claims []string
		for _, v := range volumes {
			zones := zonesOfVolume(v)
			elsewhere := slices.ContainsFunc(zones, func(zone string) bool { return zone != l.zone && slices.Contains(kept, zone) })
			if claim := v.Spec.ClaimRef; claim != nil && v.Status.Phase == corev1.VolumeBound && slices.Contains(zones, l.zone) && !elsewhere {
				claims = append(claims, claim.Namespace+"/"+claim.Name)
			}
		}
		if len(claims) == 0 {
			continue
		}
		slices.Sort(claims)
		f := finding.Finding{Host: l.host, Check: "zone-volumes", Severity: finding.SeverityWarning,
			Message: fmt.Sprintf("this is the last node for workloads in zone %s; pods that use these PVCs cannot run until the zone has another: %s", l.zone, prose.AtMost(5, claims))}
		if !l.temporary && !slices.Contains(allowed, l.host) {
			f.Severity = finding.SeverityError
			f.Remedy = remedy.Do("keep a worker in that zone, or move the data").Then("to remove the host anyway").Run("clusterctl", "up", path, "--allow-remove", l.host)
		}
		out = append(out, f)
	}
	return out
}

// zonesOfVolume returns the zones in which a volume can be attached. Each CSI driver may use a zone label of its own.
func zonesOfVolume(v corev1.PersistentVolume) (out []string) {
	if v.Spec.NodeAffinity == nil || v.Spec.NodeAffinity.Required == nil {
		return nil
	}
	for _, term := range v.Spec.NodeAffinity.Required.NodeSelectorTerms {
		for _, r := range term.MatchExpressions {
			if strings.HasSuffix(r.Key, "/zone") && r.Operator == corev1.NodeSelectorOpIn {
				out = append(out, r.Values...)
			}
		}
	}
	return out
}
