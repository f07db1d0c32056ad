package run

import (
	"context"
	"slices"

	"clusterctl/components/resource"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
)

// DeadMinority surveys the cluster for cluster.Model.DeadMinority. It returns none if the survey fails, which the command's
// first run then reports.
func DeadMinority(ctx context.Context, s session.Session, intent Intent) (names []string) {
	_ = Connect(ctx, s, intent, func(r *Run) error {
		_, err := r.Survey(ctx, nil)
		if err == nil {
			names = r.Env.Cluster.DeadMinority()
		}
		return err
	})
	return names
}

// planWithoutDeadServers is planSteps. If the plan is unsafe without the dead servers that it skips, it plans again with
// them, so that they block the run.
func (r *Run) planWithoutDeadServers(seen cluster.Snapshot) error {
	whole, notes := r.Env.Cluster, r.Notes
	r.needsAll = false
	if err := r.planSteps(seen); err != nil {
		return err
	}
	dead := whole.DeadMinority()
	if len(r.Intent.Evicted) > 0 || !slices.ContainsFunc(dead, r.LeftOut) {
		return nil
	}
	risk := r.riskWithoutDeadServers()
	if risk == "" {
		return nil
	}
	r.use(whole)
	r.needsAll, r.Notes = true, notes
	err := r.planSteps(seen)
	for i, f := range r.Findings {
		if f.Check != finding.Reachable || !slices.Contains(dead, f.Host) {
			continue
		}
		r.Findings[i].Message += "; this run cannot skip the host, because it " + risk
		if !r.Spec.Spec.Provider.MakesHosts() {
			removal := remedy.Up(remedy.Do("or remove the host from the spec, and continue without it"), r.Spec.Path, f.Host)
			r.Findings[i].Remedy = remedy.Join(f.Remedy, removal.Steps())
		}
	}
	return err
}

// riskWithoutDeadServers returns what the plan does that needs every control-plane and etcd host, or "".
func (r *Run) riskWithoutDeadServers() string {
	if len(r.Path.Stops) > 0 { // The host would return with an API server that is older than the kubelets.
		return "changes the versions of the cluster"
	}
	members, unconfirmed := r.Model().Etcd.Members, r.Model().Etcd.Condition == cluster.EtcdUnconfirmed
	for s := range engine.Each(r.Planned) {
		switch s.Key.Kind {
		case resource.KindMember, resource.KindVoter, resource.KindNoMember:
			return "changes the members of etcd"
		}
		member, _ := members.Find(s.Key.Host, "")
		stops := s.Key.Kind == resource.KindReboot || s.Key.Kind == resource.KindVacant || s.Key.Name == etcdUnit && s.Interrupts()
		needed := member.Voter && member.Alive && members.Alive() == members.Quorum()
		if h, known := r.Model().Inventory.Get(s.Key.Host); stops && known && (needed || unconfirmed && r.Model().Inventory.RunsEtcd(h)) {
			return "stops the etcd member on " + h.Name + ", which the quorum needs"
		}
	}
	return ""
}
