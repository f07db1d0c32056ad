package cluster

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/components"
	"clusterctl/phases/etcdapi"
	"clusterctl/phases/finding"
	"clusterctl/phases/observe"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// Refusals judges what would lose the cluster's data: a member that forgot what it agreed to, and
// removals after which the others have no quorum.
func Refusals(c *Cluster) []finding.Finding {
	var out []finding.Finding
	for _, m := range c.lostData() {
		do := remedy.Textf("replace it with: clusterctl replace %s %s", c.Spec.Path, m.Name)
		if c.Members.MayRemove(m.ID) != nil {
			do = c.regainQuorum()
		}
		out = append(out, finding.Refusal(m.Name, "its etcd member votes, and its data is gone: it must not start with nothing", do))
	}
	out = append(out, c.movedEtcd()...)
	out = append(out, c.scattered()...)
	if _, circle := c.Moved(nil); len(circle) > 0 {
		out = append(out, finding.Refusal(circle[0].Name, "it has the former address of another member of etcd, which waits for an address itself: etcd gives none to two",
			remedy.Textf("give %s a free address for now, in the spec, too, and run: clusterctl up %s; and after that the one that it is to have", circle[0].Name, c.Spec.Path)))
	}
	out = append(out, c.unfounded()...)
	out = append(out, c.HalfRestored()...)
	out = append(out, c.keptNetwork()...)
	for _, r := range c.Recast {
		out = append(out, finding.Refusal(r.Host, fmt.Sprintf("it was %s and is %s now", r.From, r.To), remedy.Textf(
			"take it out of the spec, then: clusterctl up %s --allow-remove %s; and add it as %s after that", c.Spec.Path, r.Host, r.To)))
	}
	out = append(out, c.movedRanges()...)
	if c.Replacing != "" {
		out = append(out, replaceRefusals(c)...)
	}
	return append(out, c.lostQuorums()...)
}

// scattered: a member whose host has another address now finds those that are where they were, and they answer it, so one of
// these is enough for a quorum that can change the list. Where all have moved none finds another.
func (c *Cluster) scattered() []finding.Finding {
	members := c.Inventory.Members()
	if c.Restore != nil || c.Members.Alive() > 0 || len(members) < 2 {
		return nil
	}
	var moved []string
	for _, h := range members {
		was, known := c.Before.Get(h.Name)
		url := PeerURL(was)
		if m, ok := c.Members.Find(h.Name, ""); ok {
			url = m.PeerURL
		}
		if !known || !c.Stored[h.Name] || url == PeerURL(h) {
			return nil
		}
		moved = append(moved, h.Name+" from "+url)
	}
	return []finding.Finding{finding.Refusal(c.Spec.Path, "all members of etcd have moved, and none finds another: "+strings.Join(moved, ", "), remedy.Textf(
		"give one of these hosts its former address back, in the spec, too, or restore a backup: clusterctl etcd restore %s --from %s", c.Spec.Path, c.backup()))}
}

// unfounded: no host of the spec has data of etcd, and there was some, or there may be.
func (c *Cluster) unfounded() (out []finding.Finding) {
	if c.emptied() && len(c.elsewhere()) == 0 {
		return []finding.Finding{c.lostEtcd()}
	}
	for _, name := range c.Unknown {
		out = append(out, finding.Refusal(name, "it was to found etcd's cluster, and is unreachable, so nobody knows whether it did",
			"start it and see that it is reachable; as long as etcd never ran, the control planes of the spec found the cluster"))
	}
	return out
}

// lostEtcd is for a cluster that has run.
func (c *Cluster) lostEtcd() finding.Finding {
	members := c.Inventory.Members()
	what := "etcd's data is gone on every host of etcd"
	if members[0].Role == inventory.ControlPlane {
		what = "etcd's data is gone on every control plane"
	}
	if len(c.Unknown) > 0 {
		what += fmt.Sprintf(" of the spec, and %s cannot be reached", strings.Join(c.Unknown, ", "))
	}
	return finding.Refusal(members[0].Name, what+": an empty cluster would have the hosts of this one end their pods", remedy.Textf(
		"bring the data back, where it is left on a former host or as /var/lib/etcd/member.<time>, and run up; or restore a backup: "+
			"clusterctl etcd restore %[1]s --from %[2]s; or begin again with nothing, which deletes keys and backups here, too: clusterctl down %[1]s",
		c.Spec.Path, c.backup()))
}

// backup names the newest backup that is at hand. A member that does not run has made none since it stopped.
func (c *Cluster) backup() string {
	var run, hold []string
	for _, h := range c.Known().MayHoldEtcd() {
		switch {
		case c.Running[h.Name]["etcd"] != "":
			run = append(run, h.Name)
		case c.Stored[h.Name]:
			hold = append(hold, h.Name)
		}
	}
	return c.Spec.LatestBackup(append(run, hold...)...)
}

// HalfRestored says that a restore was begun and has not ended; nil where none was, or where the run continues it.
func (c *Cluster) HalfRestored() []finding.Finding {
	if c.Restore != nil || c.Begun.ID == "" {
		return nil
	}
	return []finding.Finding{finding.Refusal(c.Spec.Path, "a backup was to take the place of etcd's data, and has not on every control plane",
		remedy.Textf("continue with the same backup: clusterctl etcd restore %[1]s --from %[2]s; or, where the cluster does not serve with that, take another one: "+
			"clusterctl etcd restore %[1]s --from %[3]s", c.Spec.Path, remedy.Word(cmp.Or(c.Begun.From, "FILE")), c.Spec.LatestBackup()))}
}

// lostQuorums goes through the member list as it will be, and names the members that cannot go.
func (c *Cluster) lostQuorums() []finding.Finding {
	var out []finding.Finding
	list := c.Members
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
				do := remedy.Text("put it back in the spec, bring the other members back, and try again then")
				if c.Members.Lost() {
					do = c.regainQuorum()
				}
				out = append(out, finding.Refusal(h.Name, err.Error(), do))
			}
			list = list.Without(m.ID)
		}
		if now == Early { // in between, those that join
			for i, h := range c.Joiners(nil) {
				list = append(list, etcdapi.Entry{ID: uint64(i), Name: h.Name, PeerURL: PeerURL(h), Voter: true, Started: true, Alive: true})
			}
		}
	}
	return out
}

// movedEtcd: members move to other hosts by joining and leaving. To an etcd of others and back nothing is copied, and
// without a member that answers nothing can be.
func (c *Cluster) movedEtcd() []finding.Finding {
	own := len(c.Identity.EtcdMembers) > 0
	if own && c.Inventory.ExternalEtcd {
		return []finding.Finding{finding.Refusal(c.Spec.Path, "the cluster's data is in etcd on its own hosts, and nobody copies it to spec.etcd.external", "take spec.etcd.external out again; or found another cluster with it")}
	}
	if !own && !c.Inventory.ExternalEtcd {
		return []finding.Finding{finding.Refusal(c.Spec.Path, "the cluster's data is in an external etcd, and nobody copies it to hosts of the cluster", "write spec.etcd.external back; or found another cluster without it")}
	}
	var out []finding.Finding
	if e := c.Spec.Spec.Etcd.External; e != nil {
		if was := c.Identity.EtcdPrefix; was != "" && was != e.Prefix {
			out = append(out, finding.Refusal(c.Spec.Path, fmt.Sprintf("the cluster's data is below %s in the external etcd, and nobody copies it to %s", was, e.Prefix), "write spec.etcd.external.prefix as it was"))
		}
		for _, h := range c.Inventory.ControlPlanes() {
			if c.Running[h.Name]["etcd"] != "" {
				out = append(out, finding.Refusal(h.Name, "an etcd runs on it beside an external one, and would end when the host leaves the cluster", "run that etcd on a host which is not the cluster's"))
			}
		}
	}
	for _, name := range c.elsewhere() {
		out = append(out, finding.Refusal(name, "it holds etcd's data, which is to move to other hosts, and no member answers", remedy.Textf(
			"write its role back into the spec and start etcd there: clusterctl up %s; move it after that", c.Spec.Path)))
	}
	return out
}

// movedRanges: services and pods keep their addresses, and so must the ranges that these are from. Pods keep the domain, too: it is
// in their resolv.conf and in the tokens by which API servers know them. A shorter nodeMask makes blocks that hold the ranges of
// several nodes, and the controller manager frees a block as a whole (kubernetes, pkg/controller/nodeipam/ipam/cidrset).
func (c *Cluster) movedRanges() []finding.Finding {
	var out []finding.Finding
	for _, r := range []struct{ field, runs, wanted string }{
		{"serviceCIDR", c.Services, c.Spec.Spec.Network.ServiceCIDR}, {"podCIDR", c.Pods, c.Spec.Spec.Network.PodCIDR},
		{"clusterDomain", c.Domain, c.Spec.Spec.Network.ClusterDomain},
	} {
		if r.runs != "" && r.runs != r.wanted {
			out = append(out, finding.Refusal(c.Spec.Path, fmt.Sprintf("spec.network.%s is %s, and the cluster runs with %s, which cannot be changed", r.field, r.wanted, r.runs),
				remedy.Textf("write it back: spec.network.%s: %s", r.field, r.runs)))
		}
	}
	if mask := c.Spec.Spec.Network.NodeMask; mask < c.NodeMask {
		out = append(out, finding.Refusal(c.Spec.Path, fmt.Sprintf("spec.network.nodeMask is %d, and the cluster runs with %d; with a shorter one two nodes could get the same pod addresses", mask, c.NodeMask),
			remedy.Textf("write it back: spec.network.nodeMask: %d", c.NodeMask)))
	}
	return out
}

// OlderError says that the state here lacks rotations that hosts have seen: their keys are newer.
type OlderError struct {
	Host         string
	Have, Wanted int // rotations
}

func (e *OlderError) Error() string {
	return fmt.Sprintf("the keys on %s are newer than those of the state here: they were rotated %d times, and %d times here; %s",
		e.Host, e.Wanted, e.Have, remedy.Text("use the state of whoever rotated them, or a newer copy of it"))
}

// ExitCode is the contract's code for a state that another run has changed.
func (e *OlderError) ExitCode() int { return 5 }

// Older returns an *OlderError when a host of the cluster has newer keys than this state: they would be lost.
// It also returns an error if the cluster's format is newer than this clusterctl.
func Older(c *Cluster, reports map[string]observe.Report) error {
	if err := c.Format.Check(); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(reports)) {
		id := reports[name].Identity
		if id.UID == c.Secrets.ClusterUID() && id.Turns > c.Secrets.Turns() {
			return &OlderError{Host: name, Have: c.Secrets.Turns(), Wanted: id.Turns}
		}
	}
	return nil
}

// regainQuorum is what helps where no member can be replaced.
func (c *Cluster) regainQuorum() remedy.Text {
	return remedy.Textf("start other members first (their hosts, and etcd.service there), or bring this one's data back: "+
		"what was set aside is in "+components.EtcdMemberDir+".*; then run up again; where too many are gone for good, have the spec name "+
		"none of them, and restore a backup: clusterctl etcd restore %s --from %s", c.Spec.Path, c.backup())
}

// replaceRefusals judges whether the others have a quorum without the member that is replaced.
func replaceRefusals(c *Cluster) []finding.Finding {
	if c.Members == nil {
		return []finding.Finding{finding.Refusal(c.Replacing, "no quorum: no etcd member tells who the others are", c.regainQuorum())}
	}
	m, _ := c.Members.Find(c.Replacing, "")
	if err := c.Members.MayRemove(m.ID); err != nil {
		return []finding.Finding{finding.Refusal(c.Replacing, err.Error(), c.regainQuorum())}
	}
	return nil
}

// ReplaceArithmetic tells what becomes of the quorum while a member is replaced.
func ReplaceArithmetic(c *Cluster, name string) string {
	text := "etcd: " + c.Members.Arithmetic()
	m, ok := c.Members.Find(name, "")
	if !ok || !m.Voter || c.Replacing != name {
		return text
	}
	rest := c.Members.Without(m.ID)
	added := append(rest, etcdapi.Entry{Name: name, Voter: true, Alive: true})
	return fmt.Sprintf("%s; without %s %s; when it votes again %s", text, m.Title(), rest.Arithmetic(), added.Arithmetic())
}
