package defrag

import (
	"cmp"
	"context"
	"slices"

	"clusterctl/phases/model/command"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/storage/state"
	"clusterctl/phases/workflows/troubleshoot"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// Run defragments the members under the lock. A member does not serve meanwhile, so a single one needs a confirmation.
func Run(ctx context.Context, s session.Session) (saved []Saved, err error) {
	if _, err := s.Keys(); err != nil {
		return nil, err
	}
	if err := cmp.Or(s.RequireOwnEtcd(), s.Admit(nil, command.Defragment)); err != nil {
		return nil, err
	}
	inv, err := s.Inventory(ctx)
	if err != nil {
		return nil, err
	}
	if err := s.MayStart(func() (session.Plan, error) { return preview(ctx, s, inv) }); err != nil {
		return nil, err
	}
	if len(inv.Members()) == 1 {
		if err := s.Operator.Confirm(ctx, "The Kubernetes API will be unavailable while the only etcd member is defragmented (about one second per 100 MB). Continue?"); err != nil {
			return nil, err
		}
	}
	err = s.Exclusively(ctx, session.LockRequest{Hosts: inv}, func(ctx context.Context, l *session.Locked) error {
		screen := l.OpenScreen()
		defer screen.Close()
		return run.ConnectTo(ctx, l.Session, run.Intent{Command: command.Defragment}, inv, func(r *run.Run) error {
			seen, err := troubleshoot.EtcdMembers(ctx, s, r.Env)
			if err != nil {
				return err
			}
			members, _ := due(r.Env, seen.Members) // Defragment returns the same error.
			steps := map[string]int{}
			for _, m := range members {
				steps[m.Name] = 1
			}
			s.Report.Expect(steps)
			r.Env.Deadline = s.Deadline
			saved, err = Defragment(ctx, r.Env, seen.Members, screen)
			for _, m := range saved {
				if steps[m.Member] > 0 {
					l.Record("defrag", m.Member, "defragment etcd", state.Done)
				}
			}
			return err
		})
	})
	return saved, err
}

func preview(ctx context.Context, s session.Session, inv inventory.Inventory) (session.Plan, error) {
	plan := session.Plan{Cluster: s.Name(), Whole: true}
	err := run.ConnectTo(ctx, s, run.Intent{Command: command.Defragment}, inv, func(r *run.Run) error {
		seen, err := troubleshoot.EtcdMembers(ctx, s, r.Env)
		if err != nil {
			return err
		}
		members, err := due(r.Env, seen.Members)
		if err != nil {
			return err
		}
		for _, m := range members {
			plan.Actions = append(plan.Actions, session.Action{Phase: "defrag", Host: m.Name, Verb: "defragment", Kind: "etcd", Title: "database", Why: unused(m)})
		}
		if slices.ContainsFunc(members, isFull) {
			plan.Notes = remedy.Notes("etcd is full, so the command also compacts its history and clears the NOSPACE alarm")
		}
		if len(members) > 0 && len(inv.Members()) == 1 {
			plan.Impact = &session.Impact{APIDowntime: []string{"the only etcd member is defragmented"}}
		}
		return nil
	})
	return plan, err
}
