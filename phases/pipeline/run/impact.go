package run

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"clusterctl/components/resource"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/checks/withdrawal"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/phases/engine/disruption"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/pipeline/session"
	"clusterctl/provision"
	"clusterctl/provision/inventory"
)

func (r *Run) evictions() []session.Eviction {
	nodes := map[disruption.Workload][]string{}
	for node, d := range check.Displaced(r.Planned, r.Observed) {
		for i := range d.Pods {
			w := disruption.OwnerOf(&d.Pods[i])
			nodes[w] = append(nodes[w], node)
		}
	}
	var out []session.Eviction
	for _, w := range slices.SortedFunc(maps.Keys(nodes), disruption.Workload.Compare) {
		slices.Sort(nodes[w])
		out = append(out, session.Eviction{Kind: w.Kind, Namespace: w.Namespace, Name: w.Name, Nodes: slices.Compact(nodes[w])})
	}
	return out
}

func (r *Run) impact() *session.Impact {
	c := r.Model()
	out := &session.Impact{NewCluster: r.fresh && !r.Intent.Wholesale && !c.HasNamesake(r.Observed), Version: c.Release.Kubernetes, Incomplete: r.unreached || r.Unsure() != nil, APIDowntime: apiDowntime(c, r.Planned)}
	r.addVersions(out)
	r.addHosts(out)
	out.Evictions, out.Recipients = r.evictions(), r.Recipients
	out.Grants = newGrants(c.OurAddons(), r.Planned)
	out.Withdrawals, out.Workloads = r.withdrawals, r.workloads
	out.OfContent = r.contentEffects(out)
	for _, w := range r.withdrawals {
		if w.APIName != "" {
			out.APIDowntime = append(out.APIDowntime, "permanent for the clients of "+w.APIName)
		}
	}
	for _, a := range r.detached {
		out.OfSteps = append(out.OfSteps, session.Effect{Kind: session.Drains, Code: "remove-detached " + a.Title, What: "remove " + a.Title + " or its replacement"})
	}
	purges := false
	for s := range engine.Each(r.Planned) {
		if s.Verb != plan.Drain || !r.silent(s.Key.Name) {
			AddInterruption(out, s)
		}
		out.OfSteps = append(out.OfSteps, objectEffects(s)...)
		if data := deletedData(c, s); data.Code != "" {
			out.DeletedData, purges = append(out.DeletedData, data), c.Purge
		}
	}
	hosts := c.Known().Names()
	for _, change := range r.MachineChanges() {
		out.OfSteps = append(out.OfSteps, MachineEffect(change, hosts))
		if change.Kind == "host" && (change.Verb == provision.Delete || change.Verb == provision.Replace && change.Name == c.Replace.Host) {
			out.DeletedData = append(out.DeletedData, MachineData(change.Name))
		}
	}
	out.RequiredFlags = r.Intent.Remove.missingFlags(c, out.Removed)
	if purges {
		out.RequiredFlags = append(out.RequiredFlags, "--purge")
	}
	if r.Intent.Impact != nil {
		r.Intent.Impact(r, out)
	}
	if r.later != nil {
		addLater(out, r.later)
	}
	return out
}

// MachineData describes the data that is deleted with a machine.
func MachineData(name string) session.Data {
	return session.Data{Code: "machine " + name, What: "machine " + name + " and its local disks"}
}

// MachineEffect returns the effect of a provider's change. An address or a disk counts for that of the hosts which owns it.
func MachineEffect(c provision.Change, hosts []string) session.Effect {
	change := fmt.Sprintf("%s %s %s", c.Verb, c.Kind, c.Name)
	out := session.Effect{Kind: session.Machines, Code: change, What: change}
	if c.Verb == provision.Delete {
		out.Kind = session.Deletions
	}
	if c.Kind == "host" || c.Kind == AutoscaledKind {
		out.Host, out.Code, out.What = c.Name, string(c.Verb)+"-machine", string(c.Verb)+" the machine"
	} else if i := slices.IndexFunc(hosts, c.BelongsTo); i >= 0 {
		out.Host = hosts[i]
	}
	return out
}

// objectEffects returns the effect of a step that deletes an API object or updates a workload, which may replace its pods.
func objectEffects(s plan.Step) []session.Effect {
	switch want := s.Want.(type) {
	case resource.NoObject:
		return []session.Effect{{Kind: session.Deletions, Code: "delete " + s.Key.Name, What: "delete " + want.Title()}}
	case resource.Manifest:
		if s.Verb == plan.Update && slices.Contains([]string{"Deployment", "StatefulSet", "DaemonSet"}, want.Object.GetKind()) {
			return []session.Effect{{Kind: session.Restarts, Code: "update " + s.Key.Name, What: "update " + want.Title()}}
		}
	}
	return nil
}

// findWithdrawals finds what the plan takes away.
func (r *Run) findWithdrawals(ctx context.Context) []withdrawal.Withdrawal {
	c, e := r.Model(), r.Env
	if r.fresh || r.Intent.Wholesale || !r.Changes() {
		return nil
	}
	in := withdrawal.Input{Spec: c.Spec, Steps: slices.Collect(engine.Each(r.Planned)), Provider: r.Machines, Contents: r.contents,
		Get: func(context.Context, *unstructured.Unstructured) (*unstructured.Unstructured, error) {
			return nil, r.Observed.APIError
		}}
	if r.modelled != nil {
		in.Get = r.modelledObject
	} else if r.Observed.APIError == nil {
		in.API, in.Get = e.Kube, e.Kube.Get
	}
	if r.Observed.Nodes != nil {
		in.Nodes = check.PlacementNodes(c, r.Observed.Nodes.Items, r.Planned)
	}
	return withdrawal.Find(ctx, in)
}

// silent reports whether a node's kubelet has stopped reporting. Its pods cannot end, so the run only cordons it.
func (r *Run) silent(name string) bool {
	return r.Observed.Nodes != nil && slices.ContainsFunc(r.Observed.Nodes.Items, func(n corev1.Node) bool { return n.Name == name && kube.Silent(n) })
}

func (r *Run) addVersions(to *session.Impact) {
	for _, change := range r.Path.Changes {
		if !strings.HasPrefix(change.Component, "kube") {
			continue
		}
		if len(to.PreviousVersions) == 0 { // The API server comes first, and may emulate a version.
			to.Version = change.To
		}
		for _, from := range change.From {
			if change.To == to.Version && from != to.Version && !slices.Contains(to.PreviousVersions, from) {
				to.PreviousVersions = append(to.PreviousVersions, from)
			}
		}
	}
}

func (r *Run) addHosts(to *session.Impact) {
	c := r.Model()
	known, created, touched := map[string]bool{}, map[string]bool{}, map[string]bool{}
	for _, h := range c.Before.Hosts {
		known[h.Name] = true
	}
	for _, change := range r.Machines {
		if change.Kind == "host" {
			created[change.Name], touched[change.Name] = change.Verb == provision.Create, change.Verb == provision.Delete
		}
	}
	for s := range engine.Each(r.Planned) {
		touched[s.Key.Host], touched[s.Key.Name] = true, true
		if s.Key.Kind == resource.KindRecord && s.Verb == plan.Create && c.Hosts[s.Key.Host].Condition.Responds() && len(c.Running[s.Key.Host]) == 0 {
			created[s.Key.Host] = true // The state lists it, but nothing was installed.
		}
	}
	for _, h := range c.Inventory.Hosts {
		switch {
		case h.Name == c.Replace.Host && (known[h.Name] || len(c.Running[h.Name]) > 0): // An older state may not list the host.
			to.Replaced = append(to.Replaced, h)
		case to.NewCluster || created[h.Name] || len(known) > 0 && !known[h.Name] && len(c.Running[h.Name]) == 0:
			to.Added = append(to.Added, h)
		}
	}
	for _, l := range c.Departing() {
		if r.Intent.Remove.Postponed || touched[l.Host.Name] {
			to.Removed = append(to.Removed, l.Host)
		}
	}
}

// AddInterruption adds to an impact what a step drains, restarts or stops.
func AddInterruption(i *session.Impact, s plan.Step) {
	add := func(list []session.Interruption, component string) []session.Interruption {
		n := slices.IndexFunc(list, func(in session.Interruption) bool { return in.Component == component })
		if n < 0 {
			return append(list, session.Interruption{Component: component, Hosts: []string{s.Key.Host}})
		}
		if !slices.Contains(list[n].Hosts, s.Key.Host) {
			list[n].Hosts = append(list[n].Hosts, s.Key.Host)
		}
		return list
	}
	unit := strings.TrimSuffix(s.Key.Name, ".service")
	switch {
	case s.Verb == plan.Check:
	case s.Verb == plan.Drain, s.Key.Kind == resource.KindNoPods:
		if !slices.Contains(i.Drains, s.Key.Name) {
			i.Drains = append(i.Drains, s.Key.Name)
		}
	case s.Key.Kind == resource.KindReboot:
		i.Restarts = add(i.Restarts, "operating system")
	case s.Key.Kind == resource.KindAgentPods:
		i.Restarts = append(i.Restarts, session.Interruption{Component: "pod network", Hosts: s.Want.(resource.AgentPods).Nodes})
	case s.Key.Kind == resource.KindBridge:
		i.Restarts = add(i.Restarts, "pods")
	case s.Interrupts() && s.Verb == plan.Restart:
		i.Restarts = add(i.Restarts, unit)
	case s.Interrupts():
		i.Stops = add(i.Stops, unit)
	}
}

// deletedData describes the data that a step destroys, or returns the zero value.
func deletedData(c *cluster.Model, s plan.Step) session.Data {
	switch want := s.Want.(type) {
	case resource.NoObject:
		if want.Data != "" {
			content := strings.TrimPrefix(want.Data, resource.HoldsData)
			return session.Data{Code: fmt.Sprintf("object %s %.12s", s.Key.Name, resource.SumStrings(content)), What: fmt.Sprintf("%s (%s)", want.Title(), content)}
		}
	case resource.Vacant:
		h, _ := c.Known().Get(want.Host)
		if want.Reinstall && h.Role != inventory.Etcd {
			return session.Data{Code: "node " + want.Host, What: "the containers, images, pod logs and emptyDir volumes on " + want.Host}
		}
		if want.Purge && h.Role != inventory.Worker && !c.Inventory.ExternalEtcd {
			return session.Data{Code: "etcd " + want.Host, What: "the etcd data on " + want.Host}
		}
	}
	return session.Data{}
}
