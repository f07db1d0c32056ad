package check

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"clusterctl/phases/clients/kube"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/pending"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

func adopting(in Input) bool {
	return in.Cluster.Adoption != nil && in.Cluster.Adoption.Stage != state.Finalizing
}

func finalizes(in Input) bool { return adopting(in) && in.Cluster.AdoptionStep == cluster.Finalize }

func startsAdoptionStep(in Input) bool { return finalizes(in) || in.Cluster.StartsAdoption() }

// openAdoption refuses the spec changes that would prevent a rollback.
func openAdoption(_ context.Context, in Input) []finding.Finding {
	c := in.Cluster
	record, step := *c.Adoption, c.AdoptionStep
	if in.Operation == None {
		return nil
	}
	var out []finding.Finding
	if step != cluster.Finalize && step != cluster.RollBack && !sameHosts(c) {
		out = append(out, finding.Refusal(c.Spec.Path, "hosts cannot be added, removed, replaced or readdressed while the adoption is open", pending.CloseAdoption(record, c.Spec.Path)))
	}
	now := cluster.AdoptionSettings(c.Spec)
	fields := slices.AppendSeq(slices.Collect(maps.Keys(now)), maps.Keys(record.Settings))
	for _, field := range slices.Compact(slices.Sorted(slices.Values(fields))) {
		if was := record.Settings[field]; now[field] != was {
			out = append(out, finding.Refusal(c.Spec.Path, fmt.Sprintf("spec.%s cannot change from %s to %s while the adoption is open", field, cmp.Or(was, "unset"), cmp.Or(now[field], "unset")),
				remedy.Join(remedy.Do("revert the change until the adoption is closed"), pending.CloseAdoption(record, c.Spec.Path))))
		}
	}
	return out
}

// sameHosts reports whether the spec has the hosts of the last run, or there was none.
func sameHosts(c *cluster.Model) bool {
	for _, h := range c.Before.Hosts {
		if now, ok := c.Inventory.Get(h.Name); !ok || now.Role != h.Role || now.AddressList() != h.AddressList() {
			return false
		}
	}
	return len(c.Before.Hosts) == 0 || len(c.Before.Hosts) == len(c.Inventory.Hosts)
}

func adoptionHealth(_ context.Context, in Input) []finding.Finding {
	var problems []string
	if err := in.Observed.APIError; err != nil {
		problems = append(problems, err.Error())
	}
	for _, h := range in.Cluster.Inventory.Members() {
		if m, ok := in.Cluster.Etcd.Members.Find(h.Name, ""); !ok || !m.Voter || !m.Alive || m.PeerURL != cluster.PeerURL(h) {
			problems = append(problems, fmt.Sprintf("%s has no healthy voting etcd member at %s", h.Name, cluster.PeerURL(h)))
		}
	}
	for _, m := range in.Cluster.Etcd.Members {
		if _, ok := in.Cluster.Inventory.Get(m.Name); !ok && !finalizes(in) {
			problems = append(problems, fmt.Sprintf("etcd member %s is not a control-plane node", m.Title()))
		}
	}
	for _, n := range cmp.Or(in.Observed.Nodes, &corev1.NodeList{}).Items {
		if _, stays := in.Cluster.Inventory.Get(n.Name); stays && kube.NodeReady(&n) != nil {
			problems = append(problems, fmt.Sprintf("node %s is not Ready", n.Name))
		}
	}
	var out []finding.Finding
	for _, problem := range problems {
		out = append(out, finding.Refusal(in.Cluster.Spec.Path, "the cluster is unhealthy: "+problem, remedy.Do("repair the cluster, then run the same command again")))
	}
	return out
}

// onNodes runs a check on each reachable node in the run's scope.
func onNodes(ctx context.Context, in Input, check func(inventory.Host, host.Host) ([]finding.Finding, error)) ([]finding.Finding, error) {
	nodes := in.Cluster.Where(in.Cluster.Inventory.Nodes(), func(s cluster.HostStatus) bool { return s.InScope() && s.Condition.Responds() })
	found := make([][]finding.Finding, len(nodes))
	err := fanout.Each(ctx, max(in.Parallel, 1), nodes, func(i int, h inventory.Host) error {
		handle, err := in.Hosts.Get(h.Name)
		if err == nil {
			found[i], err = check(h, handle)
		}
		for j := range found[i] {
			found[i][j].Host = h.Name
		}
		return err
	})
	return slices.Concat(found...), err
}

// Import runs the checks that block an adoption, and the one for the files that new hosts lack.
func Import(ctx context.Context, op Operation, in Input) ([]finding.Finding, error) {
	in.Operation = op
	return run(ctx, in, func(c Check) bool {
		needsBundle := slices.Contains([]string{"arguments", "bundle", "upgrade-arguments"}, c.Code)
		return (c.Blocks&op != 0 || c.Code == SpecFiles) && (!needsBundle || len(in.Bundles) > 0)
	})
}
