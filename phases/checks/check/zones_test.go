package check

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"clusterctl/phases/model/cluster"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

func TestZoneWithVolumesKeepsItsLastWorker(t *testing.T) {
	host := func(name string, role inventory.Role, zone string) inventory.Host {
		return inventory.Host{Name: name, Role: role, Place: inventory.Place{Zone: zone}}
	}
	a, b, other := host("w-1", inventory.Worker, "a"), host("w-2", inventory.Worker, "b"), host("x-1", inventory.Worker, "b")
	dedicated := other
	dedicated.Taints = []inventory.Taint{{Key: "gpu", Effect: "NoSchedule"}}
	for name, c := range map[string]struct {
		stay     []inventory.Host
		newZone  string // of w-2, which is replaced if it stays
		volume   []string
		allowed  []string
		severity finding.Severity
	}{
		"fewer replicas":         {[]inventory.Host{a}, "", []string{"b"}, nil, finding.SeverityError},
		"confirmed":              {[]inventory.Host{a}, "", []string{"b"}, []string{"w-2"}, finding.SeverityWarning},
		"another pool":           {[]inventory.Host{a, other}, "", []string{"b"}, nil, ""},
		"a tainted pool":         {[]inventory.Host{a, dedicated}, "", []string{"b"}, nil, finding.SeverityError},
		"regional volume":        {[]inventory.Host{a}, "", []string{"a", "b"}, nil, ""},
		"volume in another zone": {[]inventory.Host{a}, "", []string{"a"}, nil, ""},
		"recreated in its zone":  {[]inventory.Host{a, b}, "b", []string{"b"}, nil, finding.SeverityWarning},
		"recreated elsewhere":    {[]inventory.Host{a, b}, "a", []string{"b"}, nil, finding.SeverityError},
	} {
		model := &cluster.Model{}
		model.Spec = &spec.Cluster{Spec: spec.Spec{ControlPlane: spec.ControlPlane{Schedulable: new(false)}, Provider: spec.Provider{
			GCP: &spec.GCP{Zones: []string{"a", "b"}, CloudSettings: spec.CloudSettings{NewZones: map[string]string{"w-2": c.newZone}}},
		}}}
		model.Inventory.Hosts = append(c.stay, host("cp-1", inventory.ControlPlane, "b"))
		model.Leaving = cluster.Leavers(model.Inventory, []inventory.Host{a, b})
		if c.newZone != "" {
			model.Replace = cluster.Replacement{Host: "w-2", Force: true, CanDeleteMachine: true}
		}
		volume := corev1.PersistentVolume{Status: corev1.PersistentVolumeStatus{Phase: corev1.VolumeBound}, Spec: corev1.PersistentVolumeSpec{
			ClaimRef: &corev1.ObjectReference{Namespace: "shop", Name: "data"},
			NodeAffinity: &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{
				MatchExpressions: []corev1.NodeSelectorRequirement{{Key: "topology.gke.io/zone", Operator: corev1.NodeSelectorOpIn, Values: c.volume}},
			}}}},
		}}
		lost, kept := zoneLosses(model)
		var got finding.Finding
		for _, got = range strandedVolumes([]corev1.PersistentVolume{volume}, lost, kept, c.allowed, "prod.yaml") {
			const fix = "shop/data; keep a worker in that zone, or move the data; to remove the host anyway: clusterctl up prod.yaml --allow-remove w-2"
			if got.Blocks() && !strings.HasSuffix(got.Text(), fix) {
				t.Errorf("%s: %s", name, got)
			}
		}
		if got.Severity != c.severity {
			t.Errorf("%s: severity %q, want %q", name, got.Severity, c.severity)
		}
	}
}
