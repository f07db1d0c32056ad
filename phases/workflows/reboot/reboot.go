package reboot

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"clusterctl/phases/checks/check"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/command"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// Preview shows what Hosts would do, and returns an error if Hosts would refuse it or skip a host.
func Preview(ctx context.Context, s session.Session, want Request, show func(Plan) error) error {
	return withPlan(ctx, s, want, show, func(*run.Run, *Rollout, Plan) error { return nil })
}

// Hosts reboots hosts in turn, and returns those that were rebooted. It needs no bundle. It continues without the hosts
// that it cannot reboot safely, and names them in its error.
func Hosts(ctx context.Context, s session.Session, want Request, show func(Plan) error) (rebooted []string, err error) {
	err = withPlan(ctx, s, want, show, func(r *run.Run, rollout *Rollout, p Plan) error {
		steps := map[string]int{}
		for _, t := range p.Targets {
			steps[t.Name] = len(t.Steps)
		}
		if s.Report.Expect(steps); len(p.With(Verify)) > 0 {
			if err := s.Deadline.Check("the run"); err != nil {
				return err
			}
			if err := s.Approve(ctx, p.impact(r.Env.Cluster), fmt.Sprintf("Reboot these hosts of cluster %q?", s.Name()), false); err != nil {
				return err
			}
		}
		return s.Exclusively(ctx, session.LockRequest{Hosts: r.Env.Cluster.Inventory}, func(ctx context.Context, l *session.Locked) (err error) {
			r.Session, r.Screen = l.Session, l.OpenScreen()
			defer r.Screen.Close()
			if err := recheck(ctx, r, p); err != nil {
				return err
			}
			l.Equip(r.Env, r.Screen)
			rollout.Survey = func(ctx context.Context) error {
				_, err := r.Survey(ctx, nil)
				return err
			}
			if rebooted, err = rollout.Apply(ctx, p, r.Screen, l.Record); err == nil {
				s.Report.Expect(nil)
			}
			return err
		})
	})
	return rebooted, err
}

// impact counts a host as rebooted even if --if-needed may spare it.
func (p Plan) impact(c *cluster.Model) *session.Impact {
	hosts := p.With(Verify)
	out := &session.Impact{Drains: p.With(Drain), Workloads: p.workloads,
		Restarts: []session.Interruption{{Component: "operating system", Hosts: hosts}}}
	if planes := c.Inventory.ControlPlanes(); len(planes) == 1 && slices.Contains(hosts, planes[0].Name) {
		out.APIDowntime = append(out.APIDowntime, "the only API server restarts")
	}
	if members := c.Inventory.Members(); len(members) < 3 && slices.ContainsFunc(members, func(h inventory.Host) bool { return slices.Contains(hosts, h.Name) }) {
		out.APIDowntime = append(out.APIDowntime, "etcd loses its quorum")
	}
	return out
}

// withPlan plans the reboot and shows the plan. It calls do unless a check blocks the reboot.
func withPlan(ctx context.Context, s session.Session, want Request, show func(Plan) error, do func(*run.Run, *Rollout, Plan) error) error {
	if _, err := s.Keys(); err != nil {
		return err
	}
	return run.Connect(ctx, s, run.Intent{Command: command.Reboot}, func(r *run.Run) error {
		if c := r.Env.Cluster; !slices.Equal(c.Before.Names(), c.Inventory.Names()) || len(c.RoleChanges()) > 0 {
			return remedy.With(remedy.Refuse("the hosts in the spec differ from those of the cluster"), remedy.Do("apply the spec before rebooting").Run("clusterctl", "up", s.Spec.Path))
		}
		records, err := s.Records(r.Env.Cluster)
		if err != nil {
			return err
		}
		want.Expired = records.RebootExpired(time.Now())
		rollout, screen := &Rollout{Request: want, Env: r.Env, State: s.State, Parallel: s.Parallel}, s.OpenScreen()
		err = rollout.Load(ctx, screen)
		if screen.Close(); err != nil {
			return err
		}
		seen, err := r.Survey(ctx, nil)
		if err != nil {
			return err
		}
		p, err := rollout.Plan(ctx, seen)
		if err != nil {
			return err
		}
		found, err := runChecks(ctx, r, check.Plan, seen, &p)
		if err != nil {
			return err
		}
		for _, b := range p.workloads.Budgets {
			p.Notes = append(p.Notes, remedy.Problemf("the drain of %s starts an extra replica for PodDisruptionBudget %s/%s", b.Node, b.Namespace, b.Name))
		}
		if err := errors.Join(show(p), s.Operator.ShowFindings(found), finding.Verdict(found)); err != nil {
			return err
		}
		if err := do(r, rollout, p); err != nil {
			return err
		}
		return errors.Join(p.skipped...)
	})
}

// recheck repeats the blocking checks under the lock, because the cluster may have changed while the prompt waited.
func recheck(ctx context.Context, r *run.Run, p Plan) error {
	seen, err := r.SurveyLocked(ctx, nil, "reboot", r.Screen)
	if err != nil {
		return err
	}
	for _, name := range p.With(Verify) {
		if err := seen.Errors[name]; err != nil {
			return err
		}
	}
	found, err := runChecks(ctx, r, check.Blocking, seen, &p)
	if refusal := finding.Verdict(found); refusal != nil {
		return errors.Join(r.Screen.Aside(func() error { return r.Operator.ShowFindings(found) }), refusal)
	}
	return err
}

func runChecks(ctx context.Context, r *run.Run, checks run.Checks, seen cluster.Snapshot, p *Plan) ([]finding.Finding, error) {
	c := r.Env.Cluster
	_, unfinished, err := r.Consult(c, r.Intent.Command)
	if err != nil {
		return nil, err
	}
	found, err := checks(ctx, check.Reboot, check.Input{Own: Checks(), Env: r.Env, Observed: seen, Workloads: &p.workloads,
		Rebooted: slices.DeleteFunc(p.With(Verify), c.OnStandby), Drained: slices.DeleteFunc(p.With(Drain), c.OnStandby)})
	return append(unfinished, found...), err
}
