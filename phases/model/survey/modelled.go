package survey

import (
	"context"
	"maps"
	"path"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"clusterctl/components/containerd"
	"clusterctl/components/kubernetes"
	"clusterctl/components/resource"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/clients/helm"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/model/plan"
	"clusterctl/provision/inventory"
)

// Modelled is a cluster that exists only in memory. It is healthy and idle, and has exactly what one spec asks for.
// A survey of it contacts nothing.
type Modelled struct {
	options   Options
	base      *cluster.Model // nil if nothing is installed
	resources map[resource.Key]resource.Resource
	releases  helm.Revisions
}

// Install returns the cluster that a run leaves behind. If base is nil, no host exists yet.
func Install(ctx context.Context, base *cluster.Model, options Options) (*Modelled, error) {
	m := &Modelled{options: options, releases: helm.Revisions{}}
	if base == nil {
		return m, nil
	}
	for range 2 { // What a host should have depends on what it already has, so the second pass starts from the first.
		seen, err := m.Collect(ctx, base)
		if err != nil {
			return nil, err
		}
		resolved, err := cluster.Resolve(base.Desired, seen, base.Request)
		if err != nil {
			return nil, err
		}
		wants, err := options.Wants(resolved)
		if err != nil {
			return nil, err
		}
		m.base, m.resources = base, map[resource.Key]resource.Resource{}
		for _, w := range wants {
			if lasts(w) {
				m.resources[w.Key()] = w
			}
		}
	}
	return m, nil
}

// lasts is false for an absence, and for a resource that stands for an action.
func lasts(r resource.Resource) bool {
	_, absence := r.(resource.Ending)
	actions := []resource.Kind{resource.KindReboot, resource.KindAgentPods, resource.KindDNSPods, resource.KindHook, resource.KindSchedule}
	return !absence && !slices.Contains(actions, r.Key().Kind)
}

// Collect returns what a survey for the desired state of c would find.
func (m *Modelled) Collect(ctx context.Context, c *cluster.Model) (cluster.Snapshot, error) {
	s := &survey{Clients: &access.Clients{Cluster: c}, Options: m.options, snapshot: m.snapshot()}
	for _, h := range c.Inventory.Hosts {
		if _, exists := s.snapshot.Reports[h.Name]; !exists {
			s.snapshot.Absent[h.Name] = cluster.NotCreated
		}
	}
	if err := s.updateModel(); err != nil {
		return s.snapshot, err
	}
	bundles, _, err := s.loadBundles()
	if s.snapshot.Bundles = &bundles; err == nil {
		err = s.updateModel()
	}
	if err != nil {
		return s.snapshot, err
	}
	wants, err := s.Wants(s.Cluster)
	if err != nil {
		return s.snapshot, err
	}
	for _, w := range withEvidence(s.Cluster, wants) {
		if report, exists := s.snapshot.Reports[w.Key().Host]; exists && !w.Key().Kind.InAPI() {
			m.observe(w, report, s.snapshot.Facts)
		}
	}
	if wants, err = s.planCharts(ctx, helm.Target{Unreachable: true, Modelled: m.releases}, wants); err != nil || m.base == nil {
		return s.snapshot, err
	}
	maps.Copy(s.snapshot.Facts, kube.ModelledFacts(m.resources, s.snapshot.Nodes.Items, wants))
	return s.snapshot, nil
}

// snapshot returns everything that does not depend on the desired state.
func (m *Modelled) snapshot() cluster.Snapshot {
	out := cluster.Snapshot{Facts: resource.Facts{}, Reports: map[string]observe.Report{}, Absent: map[string]cluster.HostCondition{}}
	if m.base == nil {
		return out
	}
	byHost := map[string][]resource.Resource{}
	for key, r := range m.resources {
		if key.Kind.OnHost() {
			byHost[key.Host], out.Facts[key] = append(byHost[key.Host], r), plan.Modelled(plan.Step{Key: key, Want: r})
		}
	}
	inv := m.base.Inventory
	for _, h := range inv.Hosts {
		out.Reports[h.Name] = m.report(h, byHost[h.Name])
	}
	out.Nodes, out.PlanesRunWorkloads = &corev1.NodeList{}, len(inv.Workers()) == 0
	for _, h := range inv.Nodes() {
		out.Nodes.Items = append(out.Nodes.Items, kube.ModelledNode(kubernetes.Node(m.base.Node(h)).(resource.Node)))
	}
	for i, h := range inv.Members() {
		out.Members = append(out.Members, etcdapi.Entry{ID: uint64(i + 1), Name: h.Name, PeerURL: cluster.PeerURL(h), Voter: true, Started: true, Alive: true, Leader: i == 0})
	}
	if m.base.Spec.Spec.Network.Agent() != "" {
		out.Agent = &appsv1.DaemonSetStatus{NumberReady: 1}
	}
	return out
}

// report describes a typical machine that has these resources.
func (m *Modelled) report(h inventory.Host, installed []resource.Resource) observe.Report {
	node, network := m.base.Node(h), m.base.Spec.Spec.Network
	out := observe.Report{Host: h.Name, CgroupV2: true, SysResource: true, Running: map[string]string{}, Emulating: map[string]string{},
		Services: network.ServiceCIDR, Pods: network.PodCIDR, Domain: network.ClusterDomain}
	if h.Role != inventory.Etcd {
		out.Pinning = kubernetes.Pinning(kubernetes.KubeletArgs(node))
	}
	slices.SortFunc(installed, func(a, b resource.Resource) int { return strings.Compare(a.Key().Name, b.Key().Name) })
	for _, r := range installed {
		key := r.Key()
		if original, changed := originalOf(r); changed {
			out.Originals = append(out.Originals, original)
		} else if record, isRecord := r.(resource.Record); isRecord {
			out.Recorded = record.Paths
		} else if unit, process, ours := processOf(r); ours {
			if out.Running[unit] = process.Version; process.Emulates != "" {
				out.Emulating[unit] = process.Emulates
			}
		} else if registry := containerd.RegistryOfFile(key.Name); registry != "" && key.Kind == resource.KindFile && !slices.Contains(out.Registries, registry) {
			out.Registries = append(out.Registries, registry)
		}
	}
	return out
}

// processOf returns the name of a service and the process that it runs, if r is the unit file of a bundled binary.
func processOf(r resource.Resource) (unit string, _ observe.Process, ours bool) {
	file, _ := r.(resource.File)
	name, isService := strings.CutSuffix(file.Path, ".service")
	if !isService {
		return "", observe.Process{}, false
	}
	for line := range resource.UnitLines(string(file.Content)) {
		if words := line.Words(); line.Name == "ExecStart" && len(words) > 0 {
			process, ours := observe.ParseProcess(words)
			return path.Base(name), process, ours
		}
	}
	return "", observe.Process{}, false
}

// originalOf returns the entry that a host keeps for a host setting. It assumes that the setting has replaced nothing.
func originalOf(r resource.Resource) (resource.Original, bool) {
	key, setting := r.Key(), resource.SettingOf(r)
	if setting == nil || key.Kind == resource.KindPackage || key.Kind == resource.KindModule {
		return resource.Original{}, false
	}
	out := resource.Original{Host: key.Host, Of: key.Kind, Name: key.Name, Value: "its previous value",
		Setting: resource.Setting{Reader: setting.Reader, Reboot: setting.Reboot, Passive: setting.Passive}}
	if unit, isUnit := r.(resource.Unit); isUnit {
		out.Reads, out.Reloaded = len(unit.Inputs) > 0, setting.Reloads != ""
	}
	return out, true
}

// observe adds the fact of a host's resource, unless it is simply that of the installed one.
func (m *Modelled) observe(w resource.Resource, report observe.Report, facts resource.Facts) {
	key := w.Key()
	switch w := w.(type) {
	case resource.Record:
		facts[key] = observe.RecordFact(report.Recorded, w)
	case resource.File:
		if was, exists := m.resources[key].(resource.File); exists {
			facts[key] = resource.Fact{Exists: true, Digest: was.Digest(), Secret: was.Secret}
		}
	case resource.Seed:
		if report.Running["etcd"] != "" {
			facts[key] = resource.Consumed(w.Until)
		}
	case resource.Aside:
		if facts[key] = resource.Gone(); report.Running["etcd"] != "" {
			facts[key] = resource.Present("stale etcd data")
		}
	case resource.Vacant:
		facts[key] = resource.Present("the host is not in the spec")
	case resource.Ending:
		installed := slices.ContainsFunc(w.Ends(), func(k resource.Key) bool { return m.resources[k] != nil })
		if facts[key] = resource.Gone(); installed {
			fact := resource.Present("")
			fact.Active = key.Kind == resource.KindNoUnit
			facts[key] = fact
		}
	}
}

// Contents returns the content of the installed files.
func (m *Modelled) Contents() Contents {
	out := Contents{}
	for _, r := range m.resources {
		if f, isFile := r.(resource.File); isFile {
			out[resource.Sum(f.Content)] = f.Content
		}
	}
	return out
}

// Object returns the installed object with the kind, namespace and name of another, or nil.
func (m *Modelled) Object(like *unstructured.Unstructured) *unstructured.Unstructured {
	installed, _ := m.resources[resource.Manifest{Object: like}.Key()].(resource.Manifest)
	return installed.Object
}
