// Package check holds the table of cluster checks. The plan, the re-check under the lock, the end of a run and doctor all
// read that table. Checks of single hosts are in package preflight.
package check

import (
	"context"
	"slices"
	"time"

	"k8s.io/client-go/kubernetes"

	"clusterctl/components/bundle"
	"clusterctl/phases/clients/drain"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/upgrade"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/storage/state"
	"clusterctl/provision"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

// Operation is a set of operations that change a cluster.
type Operation uint8

// Operations that a check can block. Status, backups and down are never blocked.
const (
	Up           Operation = 1 << iota // up, upgrade and replace, and their plans
	Rotate                             // a stage of a certificate or key rotation
	Restore                            // the replacement of etcd's data with a backup
	AfterRestore                       // the run that reconciles the cluster with the restored data
	Reboot                             // a rolling reboot
	RollBack                           // the return of an adopted cluster to kubeadm

	None Operation = 0 // a command that changes nothing

	// reconcile is every operation that keeps the objects now in the API.
	reconcile = Up | Rotate | AfterRestore
	always    = reconcile | Restore
)

// Input is what checks may read.
type Input struct {
	*engine.Env
	Operation  Operation // set by the functions that run the checks
	SpecError  error     // invalid settings that do not prevent inspection
	Observed   cluster.Snapshot
	Planned    []engine.Planned
	Provider   []provision.Change
	Path       upgrade.Path
	State      *state.Dir
	Bundles    []*bundle.Bundle // that the plan installs from
	OpenBundle func(kubernetes, arch string) (*bundle.Bundle, error)
	Parallel   int
	Dial       Dial // from this machine; may be nil

	Own []Check // the rows that the workflow adds to the table

	Repairs     bool     // a part of the cluster is down
	Fresh       bool     // this run creates the cluster
	Changes     bool     // the plan is not empty
	Unattended  bool     // --yes confirms the plan
	AllowRemove []string // hosts named with --allow-remove

	Rebooted []string // the hosts of a rolling reboot
	Drained  []string // those of them that it drains

	// Workloads receives what the run means for the workloads. It may be nil.
	Workloads *Workloads

	// Triage examines all workloads. Only Doctor needs it.
	Triage func(ctx context.Context, api kubernetes.Interface, specPath string, drains drain.Options, parallel int) ([]finding.Finding, error)

	afterRun   bool          // the plan has been applied
	dnsTimeout time.Duration // for the lookup of an external name
}

// emergency reports whether the guards of the state only warn.
func (in Input) emergency() bool { return in.State.Emergency || in.Repairs }

// Check is one row of the table. Doctor runs every row whose Needs hold.
type Check struct {
	Code string // stable across releases
	Doc  string // what is true if the check finds nothing
	// Blocks lists the operations that an error of this check stops. The check runs in their plan and again under the lock.
	Blocks Operation
	// InPlan and AfterRun say when a check that blocks nothing prints its warnings. Nil means never.
	InPlan, AfterRun Condition
	// Needs must hold for the check to run at all. It may be nil.
	Needs Condition
	// Unhealthy makes doctor report the check's warnings as errors.
	Unhealthy bool
	Run       Func
}

// Condition selects checks by the state of the cluster and the plan.
type Condition func(Input) bool

func (c Condition) holds(in Input) bool { return c != nil && c(in) }

// Func runs a check. An error ends the command.
type Func func(context.Context, Input) ([]finding.Finding, error)

// Plan runs the checks that block an operation and those that warn about its plan.
func Plan(ctx context.Context, op Operation, in Input) ([]finding.Finding, error) {
	in.Operation = op
	return Selected(ctx, in, func(c Check) bool { return c.Blocks&op != 0 || c.InPlan.holds(in) })
}

// Blocking runs the checks that block an operation.
func Blocking(ctx context.Context, op Operation, in Input) ([]finding.Finding, error) {
	in.Operation = op
	return Selected(ctx, in, func(c Check) bool { return c.Blocks&op != 0 })
}

// State runs the checks of how the state is stored, which need no survey.
func State(ctx context.Context, in Input) ([]finding.Finding, error) {
	return Selected(ctx, in, func(c Check) bool { return c.Code == stateEncryptionCheck || c.Code == recipientsCheck })
}

// AfterRun runs the checks that warn at the end of a run.
func AfterRun(ctx context.Context, in Input) ([]finding.Finding, error) {
	in.afterRun, in.dnsTimeout = true, time.Second // An air-gapped cluster waits this long in every run.
	return Selected(ctx, in, func(c Check) bool { return c.AfterRun.holds(in) })
}

// Doctor runs all checks, whatever they block.
func Doctor(ctx context.Context, _ Operation, in Input) ([]finding.Finding, error) {
	in.dnsTimeout = 6 * time.Second
	found, err := Selected(ctx, in, func(Check) bool { return true })
	table := Checks()
	for i, f := range found {
		if slices.ContainsFunc(table, func(c Check) bool { return c.Code == f.Code && c.Unhealthy }) {
			found[i].Severity = finding.SeverityError
		}
	}
	return finding.Override(found, in.Cluster.Spec.Skips), err
}

// Selected runs the checks that a function selects, starting with those of the workflow.
func Selected(ctx context.Context, in Input, selected func(Check) bool) ([]finding.Finding, error) {
	var out []finding.Finding
	for _, c := range slices.Concat(in.Own, Checks()) {
		if !selected(c) || c.Needs != nil && !c.Needs(in) {
			continue
		}
		found, err := c.Run(ctx, in)
		if err != nil {
			return nil, err
		}
		for _, f := range found {
			f.Code = c.Code
			out = append(out, f)
		}
	}
	return finding.Override(out, in.Cluster.Spec.Skips), nil
}

// OnNodes runs a check on each reachable node in the run's scope.
func OnNodes(ctx context.Context, in Input, check func(inventory.Host, host.Host) ([]finding.Finding, error)) ([]finding.Finding, error) {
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
