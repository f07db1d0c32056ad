package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"clusterctl/components"
	"clusterctl/components/etcd"
	"clusterctl/components/resource"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/plan"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// spareMember refuses steps that take etcd's data on a host away, unless a quorum says that its member is not in the
// list: a voter without its data is a lost vote. When the whole cluster ends, nobody votes.
func (e *Env) spareMember(ctx context.Context, name string, steps []plan.Step) error {
	h, _ := e.Cluster.Known().Get(name)
	never := h.Role != inventory.ControlPlane && h.Role != inventory.Etcd && e.Cluster.Hosts[name].Transition != cluster.Demoted
	if never || e.Cluster.Etcd.NeverStarted || e.Cluster.Teardown || e.Cluster.Inventory.ExternalEtcd || !slices.ContainsFunc(steps, takesData) {
		return nil
	}
	list, err := e.Etcd().Agreed(ctx, access.EtcdPatience)
	if err != nil {
		return fmt.Errorf("%s: cannot safely delete the etcd data, because the member list is unavailable; %w", name, err)
	}
	i := slices.IndexFunc(list, func(m etcdapi.Entry) bool { return m.Name == name || m.PeerURL == cluster.PeerURL(h) })
	if i >= 0 {
		return fmt.Errorf("%s: the etcd data was not removed, because %s is still an etcd member", name, list[i].Title())
	}
	return nil
}

func takesData(s plan.Step) bool {
	switch r := s.Want.(type) {
	case resource.Aside:
		return true
	case resource.Vacant:
		return !r.Reinstall
	case resource.NoTree:
		return strings.HasPrefix(components.EtcdMemberDir+"/", r.Path+"/")
	}
	return false
}

// admitEmptyMember refuses steps that let etcd start without data, unless a quorum confirms that the member has never voted.
// The plan cannot decide this if no member responded to the survey.
func (e *Env) admitEmptyMember(ctx context.Context, name string, steps []plan.Step) error {
	permit := resource.Key{Host: name, Kind: resource.KindSeed, Name: etcd.PermitPath}
	if !slices.ContainsFunc(steps, func(s plan.Step) bool { return s.Key == permit }) {
		return nil
	}
	h, _ := e.Cluster.Inventory.Get(name)
	if e.Cluster.Restore != nil || e.Cluster.Bootstraps(h) {
		return nil
	}
	list, err := e.Etcd().Agreed(ctx, access.EtcdPatience)
	if m, listed := list.Find(name, cluster.PeerURL(h)); listed && (!m.Voter || !m.Started) {
		return nil
	}
	return remedy.With(fmt.Errorf("%s: cannot start etcd without data in %s: %w", name, components.EtcdMemberDir, cmp.Or(err, errors.New("the host is not a new member"))),
		remedy.Do("to find the repair").Run("clusterctl", "doctor", e.Cluster.Spec.Path))
}
