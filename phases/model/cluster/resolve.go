package cluster

import (
	"cmp"
	"maps"
	"slices"

	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/pki"
	"clusterctl/provision/inventory"
)

// Resolve returns the model of an observed cluster. It is pure and does not change its inputs.
func Resolve(desired Desired, snapshot Snapshot, request Request) (*Model, error) {
	c := fromReports(desired, snapshot, request)
	snapshot.Facts = c.withoutForeign(snapshot)
	c.resolveIdentity(snapshot)
	c.resolveMembership(snapshot)
	c.resolveObjects(snapshot)
	if err := c.adaptAddons(); err != nil {
		return nil, err
	}
	c.deriveFacts(snapshot)
	c.resolveNodes(snapshot)
	c.resolveConditions(snapshot)
	c.Etcd.Condition = c.etcdCondition(snapshot)
	for _, h := range c.PostponedJoins() {
		c.update(h.Name, func(s *HostStatus) { s.Scope = Excluded })
	}
	c.deferRemovals()
	c.resolveAgent(snapshot)
	return c, nil
}

// Provisional returns the model that holds before a survey is complete. It uses only the hosts' reports and the bundles of
// the snapshot, which may be empty, and draws no conclusion from a missing fact. It is pure.
func Provisional(desired Desired, snapshot Snapshot, request Request) (*Model, error) {
	c := fromReports(desired, snapshot, request)
	return c, c.adaptAddons()
}

// fromReports returns a model with everything that follows from the state and from single hosts.
func fromReports(desired Desired, snapshot Snapshot, request Request) *Model {
	c := &Model{Desired: desired, Request: request, Hosts: map[string]HostStatus{}, Running: Versions{}, Emulating: Versions{}, keptSecrets: snapshot.KeptSecrets}
	if b := snapshot.Bundles; b != nil {
		c.Programs, c.Release.Former, c.FormerPrograms, c.Held = b.Programs, b.Former, b.FormerPrograms, b.Held
	}
	c.Leaving = Leavers(c.Inventory, slices.Concat(c.Before.Hosts, c.toClean()))
	for i, l := range c.Leaving {
		c.Leaving[i].Host.SSH = loginNow(l.Host.SSH, c.Before, c.Inventory)
	}
	if h, ok := c.Inventory.Get(request.Replace.Host); ok && c.Inventory.RunsEtcd(h) {
		c.Etcd.Replacing = h.Name
	}
	for _, h := range c.Known().Hosts {
		if absent := snapshot.Absent[h.Name]; absent.Absent() {
			c.Hosts[h.Name] = HostStatus{Condition: absent}
		} else if err := cmp.Or(snapshot.Errors[h.Name], snapshot.Away[h.Name]); err != nil {
			c.Hosts[h.Name] = afterFailedProbe(h.Name, err, snapshot)
		} else if _, responded := snapshot.Vitals[h.Name]; responded {
			c.Hosts[h.Name] = HostStatus{Condition: Healthy}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(snapshot.Reports)) {
		r := snapshot.Reports[name]
		c.Hosts[name] = HostStatus{Condition: Healthy, Facts: new(r.Facts()), Hostname: r.Hostname, Pinning: r.Pinning, OnTrial: r.Trial.State == resource.TrialPending,
			EtcdHidden: r.HidesEtcd()}
		c.Running[name], c.Emulating[name] = r.Running, r.Emulating
		c.Live = LiveSettings{
			ServiceCIDR: cmp.Or(r.Services, c.Live.ServiceCIDR), PodCIDR: cmp.Or(r.Pods, c.Live.PodCIDR), NodeMask: max(r.NodeMask, c.Live.NodeMask),
			ClusterDomain: cmp.Or(r.Domain, c.Live.ClusterDomain), Issuers: append(c.Live.Issuers, r.Issuer),
			EnforcesPolicies: c.Live.EnforcesPolicies || r.Enforces, NodeMaskIPv6: max(r.NodeMaskIPv6, c.Live.NodeMaskIPv6),
		}
	}
	c.resolveFormat(snapshot.Reports)
	c.learnSchedulable(snapshot.Reports)
	c.markSuperseded(snapshot)
	c.resolveStandby(snapshot)
	c.countKubeadm(snapshot)
	return c
}

// resolveIdentity decides which etcd cluster has the data.
func (c *Model) resolveIdentity(snapshot Snapshot) {
	c.Etcd.Members = snapshot.Members
	if leader, ok := snapshot.Members.Leader(); ok {
		c.Etcd.Leader = leader.Name
	}
	c.judgeRestore(snapshot)
	c.lookForData(snapshot.Facts)
	c.found(snapshot)
}

// resolveMembership decides which hosts leave, change their role, are replaced or stay untouched.
func (c *Model) resolveMembership(snapshot Snapshot) {
	c.Leaving = append(c.Leaving, Leavers(c.Inventory, c.strangers(snapshot.Facts))...)
	for i, l := range c.Leaving {
		m, ok := c.Etcd.Members.Find(l.Host.Name, PeerURL(l.Host))
		c.Leaving[i].Away = l.Host.SSH.Address == "" || snapshot.Away[l.Host.Name] != nil || c.OnStandby(l.Host.Name)
		c.Leaving[i].Cleaned = c.Etcd.Members != nil && !ok && snapshot.Facts[resource.Vacant{Host: l.Host.Name}.Key()] == resource.Gone()
		c.Leaving[i].First = l.First || ok && !m.Alive || c.Hosts[l.Host.Name].Superseded && c.Restore == nil
		c.Leaving[i].AwaitsAPI = c.Leaving[i].First && !l.First && !c.Hosts[l.Host.Name].Superseded && snapshot.APIError != nil
	}
	if c.Restore != nil { // Their addresses belong to other machines now.
		c.Leaving = slices.DeleteFunc(c.Leaving, func(l Leaver) bool { return l.First })
	}
	c.demote(snapshot)
	if m, ok := c.Etcd.Members.Find(c.Etcd.Replacing, ""); c.Etcd.Members != nil && (!ok || !m.Voter || m.Alive && !c.Replace.Force) {
		c.Etcd.Replacing = "" // The member is already removed, or it is healthy.
	}
	if c.resumesReinstall(snapshot.Facts) {
		c.Etcd.Replacing = ""
	}
	for _, name := range c.Untouched {
		c.update(name, func(s *HostStatus) { s.Scope = max(s.Scope, Untouched) })
	}
	for _, name := range slices.Concat(c.KnownIsolated, c.Evicted) {
		c.update(name, func(s *HostStatus) { s.Scope = Excluded })
	}
}

// resolveObjects decides which add-ons clusterctl manages, and what it removes.
func (c *Model) resolveObjects(snapshot Snapshot) {
	c.Rendered = snapshot.Rendered
	c.Obsolete = obsolete(snapshot.Facts)
	c.Remnants = append(remnants(Disabled(c), snapshot.Facts), c.droppedFiles(snapshot)...)
	c.EtcdBalancerRemnants = remnants(UnusedEtcdBalancers(c), snapshot.Facts)
	for _, a := range c.Addons {
		if a.Yields && slices.ContainsFunc(a.Objects, func(r resource.Resource) bool { return snapshot.Facts[r.Key()].Foreign }) {
			c.Foreign = append(c.Foreign, a.Title)
		}
	}
}

// deriveFacts copies the snapshot's facts without those of hosts that the run cleans up first. It adds the facts that
// need several sources.
func (c *Model) deriveFacts(snapshot Snapshot) {
	c.Facts = make(resource.Facts, len(snapshot.Facts))
	maps.Copy(c.Facts, snapshot.Facts)
	for name := range c.Taken() {
		emptied(c.Facts, name)
	}
	for _, h := range c.Demoted() {
		demotedFacts(c.Facts, h.Name)
	}
	c.unregistered(c.Facts)
	c.startupDrift(snapshot)
	maps.Copy(c.Facts, c.memberFacts())
	c.recheckRecords(snapshot)
}

// resolveNodes completes each host's status with the condition of its node.
func (c *Model) resolveNodes(snapshot Snapshot) {
	c.PlanesRunWorkloads = snapshot.PlanesRunWorkloads
	config := c.Network().ConfigPath
	if snapshot.Nodes != nil {
		c.readNodes(snapshot.Nodes.Items)
	}
	for i, l := range c.Leaving {
		s := c.Hosts[l.Host.Name]
		c.Leaving[i].Failed = s.Registered && !s.NodeReady && l.Host.Role == inventory.Worker
	}
	for _, h := range c.Inventory.Nodes() {
		scheduling := c.Facts[resource.Scheduling{Host: h.Name}.Key()]
		c.update(h.Name, func(s *HostStatus) {
			s.NetworkPending = s.Condition.Responds() && !c.Facts[resource.Key{Host: h.Name, Kind: resource.KindFile, Name: config}].Exists
			s.OtherNetwork = s.NetworkPending && hasCNIConfig(snapshot, h)
			s.Unschedulable = s.Condition.Unreachable() || c.Scaled(h.Name).Leaving() || scheduling.Exists && !scheduling.Active
			if s.Condition == Standby { // The run or the autoscaler can start it for the pods of a drained node.
				s.Unschedulable = c.Scaled(h.Name).Failure != "" || slices.Contains(c.Untouched, h.Name)
			}
			s.StaleNode = c.staleNode(snapshot.Facts, h.Name)
		})
	}
}

// staleNode reports whether a host's Node describes a previous machine. Its provider ID is immutable, and cloud controllers
// label a Node only when it registers. A new machine may have the same provider ID, as on GCP, but has no trace of a kubelet.
func (c *Model) staleNode(facts resource.Facts, host string) bool {
	node, status := facts[resource.Node{Host: host}.Key()], c.Hosts[host]
	unit := resource.Key{Host: host, Kind: resource.KindUnit, Name: "kubelet.service"}
	certificate := resource.Key{Host: host, Kind: resource.KindFile, Name: components.Certificates[pki.KubeletServing].Path}
	hasKubelet := c.IsNode(host) || facts[unit].Exists || facts[certificate].Exists
	return node.OtherMachine || node.HasProviderID && status.Condition.Responds() && status.InScope() && !hasKubelet
}
