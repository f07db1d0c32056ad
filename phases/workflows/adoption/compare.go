package adoption

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"clusterctl/components"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/model/kubeadm"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// readKubeadm reads the running cluster into the first run of its adoption, and refuses one that has blockers.
// The run then compares the cluster with the spec when it plans, and with its converted state at the end.
func readKubeadm(ctx context.Context, s session.Session, intent *run.Intent) error {
	if s.Spec.Spec.Provider.SSH == nil {
		return remedy.With(remedy.Refuse("%s: only clusters on existing hosts can be adopted", s.Spec.Path), remedy.Do("generate the spec").Run("clusterctl", "spec", "import", "FILE", "--host", "ADDRESS"))
	}
	if s.SpecError != nil {
		return s.SpecError
	}
	inv, err := s.Inventory(ctx)
	if err != nil {
		return err
	}
	pool := host.NewPool(inv, s.Login)
	defer func() { _ = pool.Close() }()
	first := inv.ControlPlanes()[0]
	handle, err := pool.Get(first.Name)
	if err != nil {
		return err
	}
	live, err := kubeadm.Read(ctx, handle, first.SSH.Address, nodeHosts(inv, pool), s.Parallel)
	if err != nil {
		return err
	}
	result, err := kubeadm.Translate(live, kubeadm.Options{Name: s.Name(), Now: time.Now()})
	if err != nil {
		return err
	}
	if intent.Findings = result.Findings; finding.Verdict(intent.Findings) == nil {
		texts, err := inputs.SpecFiles(s.Spec)
		if err != nil {
			return err
		}
		intent.Findings = append(intent.Findings, result.Compare(s.Spec, inv, texts)...)
	}
	if refusal := finding.Verdict(intent.Findings); refusal != nil {
		return errors.Join(s.Operator.ShowFindings(intent.Findings), refusal)
	}
	intent.Inputs = atStep(cluster.Convert, result.ImportFor(s.Spec, inv))
	intent.Review = func(_ context.Context, r *run.Run) ([]finding.Finding, error) {
		return result.Differences(nodesOf(r.Env.Cluster))
	}
	complete := intent.Complete
	intent.Complete = func(ctx context.Context, r *run.Run) (*run.Result, error) {
		converted, err := complete(ctx, r)
		if converted == nil || err != nil {
			return converted, err
		}
		if err := compareAfterConverting(ctx, r, result); err != nil {
			return nil, err
		}
		return converted, nil
	}
	return nil
}

func nodeHosts(inv inventory.Inventory, pool *host.Pool) kubeadm.Open {
	return func(node, _ corev1.Node) (host.Host, string, error) {
		h, ok := inv.Get(node.Name)
		if !ok {
			return nil, "", errors.New("the spec does not list this node")
		}
		handle, err := pool.Get(h.Name)
		return handle, h.SSH.Address, err
	}
}

func nodesOf(c *cluster.Model) (out []components.Node) {
	for _, h := range c.Inventory.Nodes() {
		out = append(out, c.Node(h))
	}
	return out
}

// compareAfterConverting fails if the cluster has changed in a way that the plan did not name. The adoption stays open.
func compareAfterConverting(ctx context.Context, r *run.Run, imported kubeadm.Result) error {
	const failed = "the adoption is open, but the converted cluster could not be compared with the original: %w"
	e, inv := r.Env, r.Env.Cluster.Inventory
	first, err := e.Hosts.Get(inv.ControlPlanes()[0].Name)
	if err != nil {
		return fmt.Errorf(failed, err)
	}
	converted, err := kubeadm.ReadConverted(ctx, first, e.Kube, nodeHosts(inv, e.Hosts), r.Parallel)
	if err != nil {
		return fmt.Errorf(failed, err)
	}
	if err := health.Wait(ctx, componentsRun(imported, converted, e), "verify", r.Screen); err != nil {
		return fmt.Errorf(failed, err)
	}
	found, err := imported.Unplanned(nodesOf(e.Cluster), converted)
	if err != nil {
		return fmt.Errorf(failed, err)
	}
	for _, f := range found {
		if !f.Blocks() {
			r.Screen.Advise("verify", remedy.Problemf("%s: %s", f.Host, f.Statement()).With(f.Remedy))
		}
	}
	return finding.Verdict(found)
}

// componentsRun holds when the converted cluster has the settings of every component, including those that were restarting.
func componentsRun(imported kubeadm.Result, converted *kubeadm.Cluster, e *engine.Env) (out []health.Condition) {
	for _, h := range e.Cluster.Inventory.Nodes() {
		out = append(out, health.Condition{Name: "components running", Host: h.Name, Timeout: engine.UnitTimeout, Every: time.Second, Check: func(ctx context.Context) error {
			handle, err := e.Hosts.Get(h.Name)
			if err != nil {
				return err
			}
			return imported.CheckRunning(ctx, converted, handle)
		}})
	}
	return out
}

// compareBeforeFinalizing compares what finalizing replaces on each reachable host with the spec.
func compareBeforeFinalizing(ctx context.Context, r *run.Run) ([]finding.Finding, error) {
	e := r.Env
	nodes := slices.DeleteFunc(nodesOf(e.Cluster), func(n components.Node) bool { return r.Observed.Errors[n.Host.Name] != nil })
	found := make([][]finding.Finding, len(nodes))
	err := fanout.Each(ctx, r.Parallel, nodes, func(i int, n components.Node) error {
		handle, err := e.Hosts.Get(n.Host.Name)
		if err != nil {
			return err
		}
		m, err := kubeadm.ReadHost(ctx, handle)
		if err != nil {
			return fmt.Errorf("cannot compare %s with the spec: %w", n.Host.Name, err)
		}
		found[i] = m.BeforeFinalizing(n, *e.Cluster.Adoption)
		return nil
	})
	return slices.Concat(found...), err
}
