package cloud

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/pulumi/pulumi/sdk/v3/go/common/resource/plugin"

	"clusterctl/provision"
	"clusterctl/provision/cloud/account"
	"clusterctl/provision/cloud/engine"
	"clusterctl/provision/cloud/layout"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

var _ provision.ReplacementChecker = (*Provider)(nil)

// CheckReplacement runs the cloud's preflight checks as if the host had been deleted. It must follow a Preview.
func (p *Provider) CheckReplacement(ctx context.Context, s *spec.Cluster, host string) ([]string, error) {
	k, err := p.read(ctx, s)
	if err != nil {
		return nil, err
	}
	k.cluster.Replacing = host
	reported := len(p.notes)
	err = cmp.Or(p.preflight(ctx, k.kind, k.cluster), p.checkPlan(ctx, k, []string{host}))
	return p.notes[reported:], err
}

// preflight runs the cloud's own checks for the machines of c that do not exist. If the checks cannot run, the plan
// says so: the plugin has more ways to connect, and reports its own error if it fails too.
func (p *Provider) preflight(ctx context.Context, kd kind, c layout.Cluster) error {
	if kd.preflight == nil {
		return nil
	}
	c.Notes, c.PlanOnly = &p.notes, p.opts.PlanOnly
	problems, err := kd.preflight(ctx, c, p.getenv)
	return verdict(ctx, kd, c, problems, err)
}

// checkPlan checks the last preview against the cloud account if it creates a machine. The run first deletes the
// machines of the hosts in deleted. In a running cluster, problems only warn, so that they cannot block a repair. The
// exception is a replacement, which could delete a machine and then fail to create it.
func (p *Provider) checkPlan(ctx context.Context, k known, deleted []string) error {
	plan := accountPlan(p.steps, deleted)
	if k.kind.connect == nil || !slices.ContainsFunc(plan.Created, func(r account.Resource) bool { return r.Type == k.kind.machine }) {
		return nil
	}
	k.cluster.Notes = &p.notes
	report, err := p.checkAccount(ctx, k, plan)
	if len(k.cluster.Seen.Machines) > 0 && k.cluster.Replacing == "" && p.etcdStarted() {
		report.Warnings, report.Problems = append(report.Problems, report.Warnings...), nil
	}
	for _, warning := range report.Warnings {
		k.cluster.Note(k.kind.name + " preflight: " + warning)
	}
	return verdict(ctx, k.kind, k.cluster, report.Problems, err)
}

// explainPreview adds the missing permissions and APIs to the failed preview of a new cluster.
func (p *Provider) explainPreview(ctx context.Context, k known, cause error) error {
	if _, failed := errors.AsType[*engine.FailedError](cause); !failed || k.kind.connect == nil || k.cluster.Seen.Founded {
		return cause
	}
	report, err := p.checkAccount(ctx, k, account.Plan{})
	if err != nil || len(report.Problems) == 0 {
		return cause
	}
	return verdict(ctx, k.kind, k.cluster, append(report.Problems, cause.Error()), nil)
}

func (p *Provider) checkAccount(ctx context.Context, k known, plan account.Plan) (account.Report, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	report := account.Report{Skip: k.cluster.Spec.SkippedAccountChecks(), PlanOnly: p.opts.PlanOnly}
	client, err := k.kind.connect(ctx, k.cluster.Spec, p.getenv)
	if err == nil {
		err = account.Check(ctx, client, plan, &report)
	}
	return report, err
}

// accountPlan selects the steps that take or release quota. A host that differs from the spec stays, unless it is deleted.
func accountPlan(steps []engine.Step, deleted []string) (plan account.Plan) {
	resource := func(s engine.Step, inputs map[string]any) account.Resource {
		known := leaves(inputs)
		for path, value := range known {
			if value == plugin.UnknownStringValue {
				known[path] = nil
			}
		}
		return account.Resource{Type: s.Type, Name: s.Name, Inputs: known}
	}
	for _, s := range steps {
		replaced := slices.Contains(deleted, hostOf(s)) || s.Op == engine.Replace && hostOf(s) == ""
		if replaced && s.Op != engine.Create {
			plan.Deleted = append(plan.Deleted, resource(s, s.Old))
		}
		if s.New != nil && (replaced && s.Op != engine.Delete || s.Op == engine.Create) {
			plan.Created = append(plan.Created, resource(s, s.New))
		}
	}
	return plan
}

// verdict refuses the problems that the checks found. skipped is the reason why some or all could not run, or nil.
func verdict(ctx context.Context, kd kind, c layout.Cluster, problems []string, skipped error) error {
	if len(problems) > 0 {
		return remedy.Refuse("%s preflight checks failed:\n  %s", kd.name, strings.Join(problems, "\n  "))
	}
	if skipped != nil {
		c.Note(fmt.Sprintf("the %s preflight checks were skipped: %v", kd.name, skipped))
		return ctx.Err()
	}
	return nil
}

// place chooses physical hosts for new machines. If the cloud cannot be queried, it places the machines itself; the plan
// has then reported that the preflight checks were skipped.
func (p *Provider) place(ctx context.Context, k *known) error {
	if k.kind.placement == nil {
		return nil
	}
	var err error
	if k.cluster.Placement, err = k.kind.placement(ctx, k.cluster, p.getenv); err != nil {
		p.opts.Log.Warn("cannot choose physical hosts for the new machines", "error", err)
	}
	return ctx.Err()
}

// getenv reads the environment that plugins receive.
func (p *Provider) getenv(name string) string {
	for _, entry := range slices.Backward(p.opts.Env) {
		if value, ok := strings.CutPrefix(entry, name+"="); ok {
			return value
		}
	}
	return os.Getenv(name)
}
