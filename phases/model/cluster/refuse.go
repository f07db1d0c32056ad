package cluster

import (
	"fmt"
	"strings"

	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// Refusals judges what would lose the cluster's data: a member that forgot what it agreed to, and
// removals after which the others have no quorum.
func Refusals(c *Model) []finding.Finding {
	for _, m := range c.Etcd.Members {
		if m.Later { // The other refusals would protect the cluster that the restore replaced.
			return []finding.Finding{finding.RefusalWith(m.Name, "etcd was restored on this host, but the state records the earlier etcd cluster, which runs again", c.MissedRestore())}
		}
	}
	var out []finding.Finding
	for _, m := range c.lostData() {
		why := "this voting etcd member has lost its data and cannot safely restart"
		if m.Split {
			why = "this etcd member has lost its data and runs a separate etcd cluster; writes that it accepts do not reach the other members"
		}
		f := finding.RefusalWith(m.Name, why, remedy.ReplaceHost(remedy.Do("replace the host"), c.Spec.Path, m.Name))
		if c.Etcd.Members.MayRemove(m.ID) != nil {
			f = finding.Refusal(m.Name, "this etcd member has lost its data, and too few other members are reachable for a quorum", c.regainQuorum())
		}
		out = append(out, f)
	}
	out = append(out, c.movedEtcd()...)
	out = append(out, c.scattered()...)
	if _, circle := c.Moved(); len(circle) > 0 {
		var names []string
		for _, h := range circle {
			names = append(names, h.Name)
		}
		out = append(out, finding.Refusal(circle[0].Name, fmt.Sprintf("etcd members %s cannot swap addresses in one step", strings.Join(names, " and ")),
			remedy.Do("first, move %s to an unused address, update the spec and run", circle[0].Name).Run("clusterctl", "up", c.Spec.Path).
				Then("then move the members to their final addresses, one run of \"up\" each, with %s last", circle[0].Name)))
	}
	out = append(out, c.unfounded()...)
	out = append(out, c.keptNetwork()...)
	for _, r := range c.RoleChanges() {
		remove := remedy.Up(remedy.Do("then remove it from the cluster"), c.Spec.Path, r.Host)
		remove.SpecEdit = remedy.Do("remove %s from the spec for now, and add it as %s after the next run", r.Host, r.To)
		out = append(out, finding.RefusalWith(r.Host, fmt.Sprintf("%s cannot be converted to %s in place", r.From, r.To), remove,
			remedy.Do("add --purge to that run, or the host keeps its etcd data, which contains every API object")))
	}
	out = append(out, c.movedRanges()...)
	out = append(out, c.movedKubeletDirs()...)
	if c.Etcd.Replacing != "" {
		out = append(out, replaceRefusals(c)...)
	}
	return append(out, c.lostQuorums()...)
}

// scattered: a member whose host has another address now finds those that are where they were, and they answer it, so one of
// these is enough for a quorum that can change the list. Where all have moved none finds another.
func (c *Model) scattered() []finding.Finding {
	members := c.Inventory.Members()
	if c.Restore != nil || c.Etcd.Members.Alive() > 0 || len(members) < 2 {
		return nil
	}
	var moved []string
	for _, h := range members {
		was, known := c.Before.Get(h.Name)
		url := PeerURL(was)
		if m, ok := c.Etcd.Members.Find(h.Name, ""); ok {
			url = m.PeerURL
		}
		if !known || c.Hosts[h.Name].EtcdData != HasData || url == PeerURL(h) {
			return nil
		}
		moved = append(moved, h.Name+" (was "+url+")")
	}
	return []finding.Finding{finding.RefusalWith(c.Spec.Path, "all etcd members changed address and cannot reach each other: "+strings.Join(moved, ", "),
		remedy.Run(remedy.Restore, remedy.Do("rebuild etcd from the newest data"), c.RestoreNewest()), remedy.Do("or change one host back to its previous address, both on the host and in the spec"))}
}

// unfounded: no host of the spec has data of etcd, and there was some, or there may be.
func (c *Model) unfounded() (out []finding.Finding) {
	if c.emptied() && len(c.elsewhere()) == 0 {
		return []finding.Finding{c.lostEtcd()}
	}
	for _, name := range c.Etcd.Unchecked {
		out = append(out, finding.Refusal(name, "cannot remove this host: it is unreachable and might hold the only copy of the etcd data",
			remedy.Do("make the host reachable, so that it can be checked for etcd data")))
	}
	return out
}

// lostEtcd is for a cluster that has run.
func (c *Model) lostEtcd() finding.Finding {
	members := c.Inventory.Members()
	what := "etcd data is missing on every etcd host in the spec"
	if members[0].Role == inventory.ControlPlane {
		what = "etcd data is missing on every control-plane host in the spec"
	}
	restore := remedy.Run(remedy.Restore, remedy.Do("restore a backup"), c.RestoreNewest())
	if len(c.Etcd.Unchecked) > 0 {
		removed := strings.Join(c.Etcd.Unchecked, ", ")
		what += fmt.Sprintf("; the data might still be on %s (unreachable, and no longer in the spec)", removed)
		restore.TryFirst, restore.Action = remedy.Do("make %s reachable and retry", removed), remedy.Do("if that is impossible, restore a backup")
		return finding.RefusalWith(members[0].Name, what, restore)
	}
	return finding.RefusalWith(members[0].Name, what, restore, remedy.Do("if you have no recent backup, see docs/guides/disaster-recovery.md"))
}

// HalfRestored reports whether a restore was begun and has not ended, unless the run continues it.
func (c *Model) HalfRestored() bool { return c.Restore == nil && c.Begun.ID != "" }

// lostQuorums goes through the member list as it will be, and names the members that cannot go.
func (c *Model) lostQuorums() []finding.Finding {
	var out []finding.Finding
	list := c.Etcd.Members
	for _, now := range Departures() {
		var gone []inventory.Host
		for _, l := range c.LeaveOrder(now) {
			gone = append(gone, l.Host)
		}
		for _, h := range append(gone, c.RetireOrder(now)...) {
			m, ok := list.Find(h.Name, PeerURL(h))
			if h.Role == inventory.Worker || !ok {
				continue
			}
			if err := list.MayRemove(m.ID); err != nil {
				f := finding.RefusalWith(h.Name, err.Error(), &remedy.Repair{SpecEdit: remedy.Do("keep this host in the spec until enough other etcd members are healthy")})
				if c.Etcd.Members.Lost() {
					f = f.With(nil, c.regainQuorum())
				}
				out = append(out, f)
			}
			list = list.Without(m.ID)
		}
		if now == Early { // in between, those that join
			for i, h := range c.Joiners() {
				list = append(list, etcdapi.Entry{ID: uint64(i), Name: h.Name, PeerURL: PeerURL(h), Voter: true, Started: true, Alive: true})
			}
		}
	}
	return out
}

// movedEtcd: members move to other hosts by joining and leaving. To an etcd of others and back nothing is copied, and
// without a member that answers nothing can be.
func (c *Model) movedEtcd() []finding.Finding {
	own := len(c.Identity.EtcdMembers) > 0
	if own && c.Inventory.ExternalEtcd {
		return []finding.Finding{finding.Refusal(c.Spec.Path, "migrating from managed etcd to spec.etcd.external is not supported", remedy.Do("remove spec.etcd.external, or create a new cluster that uses the external etcd"))}
	}
	if !own && !c.Inventory.ExternalEtcd {
		return []finding.Finding{finding.Refusal(c.Spec.Path, "migrating from an external etcd to managed etcd is not supported", remedy.Do("add spec.etcd.external back, or create a new cluster that uses managed etcd"))}
	}
	var out []finding.Finding
	if e := c.Spec.Spec.Etcd.External; e != nil {
		if was := c.Identity.EtcdPrefix; was != "" && was != e.Prefix {
			out = append(out, finding.Refusal(c.Spec.Path, fmt.Sprintf("the external etcd prefix cannot change from %s to %s", was, e.Prefix), remedy.Do("revert spec.etcd.external.prefix")))
		}
		for _, h := range c.Inventory.ControlPlanes() {
			if c.Running[h.Name]["etcd"] != "" {
				out = append(out, finding.Refusal(h.Name, "an external etcd (spec.etcd.external) must not run on a control-plane host, because removing the host would stop etcd", remedy.Do("run the external etcd on hosts outside the cluster")))
			}
		}
	}
	for _, name := range c.elsewhere() {
		out = append(out, finding.Refusal(name, "the spec no longer runs etcd on this host, but etcd is down, so its data cannot be moved", remedy.Do("start etcd.service on this host, then retry").Then("if etcd does not start, revert the spec and run").Run("clusterctl", "up", c.Spec.Path)))
	}
	return out
}

// movedRanges: services and pods keep their addresses, and so must the ranges that these are from. Pods keep the domain, too: it is
// in their resolv.conf and in the tokens by which API servers know them. A shorter nodeMask makes blocks that hold the ranges of
// several nodes, and the controller manager frees a block as a whole (kubernetes, pkg/controller/nodeipam/ipam/cidrset).
func (c *Model) movedRanges() []finding.Finding {
	out := c.droppedIssuers()
	for _, r := range []struct{ field, runs, wanted string }{
		{"serviceCIDR", c.Live.ServiceCIDR, c.Spec.Spec.Network.ServiceCIDR}, {"podCIDR", c.Live.PodCIDR, c.Spec.Spec.Network.PodCIDR},
		{"clusterDomain", c.Live.ClusterDomain, c.Spec.Spec.Network.ClusterDomain},
	} {
		if r.runs != "" && r.runs != r.wanted {
			out = append(out, finding.Refusal(c.Spec.Path, fmt.Sprintf("spec.network.%s cannot be changed: the spec has %s, but the cluster uses %s", r.field, r.wanted, r.runs),
				remedy.Do("revert to spec.network.%s: %s", r.field, r.runs)))
		}
	}
	for _, m := range []struct {
		field        string
		runs, wanted int
	}{{"nodeMask", c.Live.NodeMask, c.Spec.Spec.Network.NodeMask}, {"nodeMaskIPv6", c.Live.NodeMaskIPv6, c.Spec.Spec.Network.NodeMaskIPv6}} {
		sameRanges := c.Live.PodCIDR == "" || c.Live.PodCIDR == c.Spec.Spec.Network.PodCIDR // otherwise the masks may be of different families
		if sameRanges && m.wanted < m.runs {
			out = append(out, finding.Refusal(c.Spec.Path, fmt.Sprintf("spec.network.%s is %d, but the cluster uses %d; lowering it could give two nodes the same pod addresses", m.field, m.wanted, m.runs),
				remedy.Do("revert to spec.network.%s: %d", m.field, m.runs)))
		}
	}
	return out
}

// movedKubeletDirs refuses another data directory for an existing kubelet, which would lose the volumes of its pods.
func (c *Model) movedKubeletDirs() (out []finding.Finding) {
	for _, h := range c.Inventory.Nodes() {
		if was, known := c.Before.Get(h.Name); known && was.KubeletDir() != h.KubeletDir() {
			out = append(out, finding.Refusal(h.Name, fmt.Sprintf("kubeletDir cannot be changed: the spec has %s, but the host uses %s", h.KubeletDir(), was.KubeletDir()),
				remedy.Do("revert the change").Then("to use another directory, remove the host from the cluster and add it again")))
		}
	}
	return out
}

// OlderError says that the state here lacks rotations that hosts have seen: their keys are newer.
type OlderError struct {
	Host         string
	Have, Wanted int // rotations
}

func (e *OlderError) Error() string { return e.Explain().Error() }

// Explain implements remedy.Explainer.
func (e *OlderError) Explain() remedy.Problems {
	return remedy.Problems{{Cause: e.Problem(), Steps: e.Advice("SPEC")}}
}

// Problem returns the error without its advice.
func (e *OlderError) Problem() string {
	return fmt.Sprintf("the cluster state is outdated: host %s has newer keys (key rotations: %d on the host, %d in the cluster state)", e.Host, e.Wanted, e.Have)
}

// Advice says how to get a current state.
func (e *OlderError) Advice(specPath string) remedy.Steps {
	return remedy.Do("use a copy of the cluster state saved after the last key rotation").
		Then("if there is none, update this one from the hosts").Run("clusterctl", "state", "recover", specPath)
}

// ExitCode is the contract's code for a state that another run has changed.
func (e *OlderError) ExitCode() int { return 5 }

// regainQuorum is what helps where no member can be replaced.
func (c *Model) regainQuorum() remedy.Steps {
	switch condition := c.Etcd.Condition; {
	case condition == EtcdExpired:
		return remedy.Do("renew the members' expired certificates first").Run("clusterctl", "certs", "recover", c.Spec.Path)
	case condition == EtcdQuorum:
		return remedy.Do("repair or replace the etcd members that do not respond first")
	case condition == EtcdUnconfirmed && c.count().unknown > 0:
		return remedy.Do("etcd may still have its quorum, so first make its other members reachable").Run("clusterctl", "doctor", c.Spec.Path)
	}
	return remedy.Do("start etcd.service on every other host where it is stopped, then retry").
		Then("if etcd still has no quorum, remove any lost hosts from the spec and restore the newest data").Run(c.RestoreNewest()...).
		Then("for other options, see docs/guides/disaster-recovery.md")
}

// replaceRefusals judges whether the others have a quorum without the member that is replaced.
func replaceRefusals(c *Model) []finding.Finding {
	if c.Etcd.Members == nil {
		return []finding.Finding{finding.Refusal(c.Etcd.Replacing, "cannot replace this host: etcd might have lost quorum (its members cannot be listed)", c.regainQuorum())}
	}
	m, _ := c.Etcd.Members.Find(c.Etcd.Replacing, "")
	if m.Voter && m.Alive && len(c.Etcd.Members.Voters()) == 1 {
		return []finding.Finding{finding.Refusal(c.Etcd.Replacing, "cannot replace the only voting etcd member, because the cluster's data would be lost",
			remedy.Do("first add more hosts that run etcd to the spec, then run").Run("clusterctl", "up", c.Spec.Path))}
	}
	if err := c.Etcd.Members.MayRemove(m.ID); err != nil {
		return []finding.Finding{finding.Refusal(c.Etcd.Replacing, "cannot replace this host: "+err.Error(), c.regainQuorum())}
	}
	for _, h := range c.Joiners() {
		if _, known := c.Before.Get(h.Name); known && m.Voter && m.Alive && !c.Rejoins(h.Name) {
			return []finding.Finding{finding.RefusalWith(m.Name, "cannot replace a working etcd member before "+h.Name+" has joined", remedy.Up(remedy.Do("finish adding that member"), c.Spec.Path))}
		}
	}
	return nil
}

// ReplaceArithmetic tells what becomes of the quorum while a member is replaced.
func ReplaceArithmetic(c *Model, name string) string {
	text := "etcd now: " + c.Etcd.Members.Arithmetic()
	m, ok := c.Etcd.Members.Find(name, "")
	if !ok || !m.Voter || c.Etcd.Replacing != name {
		return text
	}
	rest := c.Etcd.Members.Without(m.ID)
	added := []etcdapi.Entry{{Name: name, Voter: true, Alive: true}}
	for _, other := range rest {
		if other.Voter && other.Name != "" && c.Rejoins(other.Name) {
			text = other.Name + " has also lost its etcd data, and rejoins as a new member; " + text
			rest, added = rest.Without(other.ID), append(added, etcdapi.Entry{Name: other.Name, Voter: true, Alive: true})
		}
	}
	return fmt.Sprintf("%s; while %s is removed: %s; after it rejoins: %s", text, name, rest.Arithmetic(), append(rest, added...).Arithmetic())
}
