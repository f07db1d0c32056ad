package check

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/phases/engine/disruption"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
	"clusterctl/provision/timescale"
)

func checkPath(i int) string { return fmt.Sprintf("spec.upgradePolicy.checks[%d]", i) }

// invalidExpressions refuses the checks of the spec whose expressions do not compile.
func invalidExpressions(s *spec.Cluster) []finding.Finding {
	var out []finding.Finding
	for i, c := range s.Spec.UpgradePolicy.Checks {
		if c.Objects == nil {
			continue
		}
		if _, err := disruption.Compile(c.Expression); err != nil {
			out = append(out, finding.Refusal(s.Path, fmt.Sprintf("%s.expression: %v", checkPath(i), err), remedy.Do("see the CEL reference: https://kubernetes.io/docs/reference/using-api/cel")))
		}
	}
	return out
}

// drained returns the nodes whose pods the run evicts.
func drained(in Input) []string {
	out := append(Evacuated(in.Planned), in.Drained...)
	for s := range engine.Each(in.Planned) {
		if s.Verb == plan.Drain {
			out = append(out, s.Key.Host)
		}
	}
	if name := in.Cluster.MachineToDelete(); name != "" && in.Cluster.Hosts[name].Condition.Responds() && !slices.Contains(out, name) {
		out = append(out, name)
	}
	return out
}

func drainsNodes(in Input) bool { return len(drained(in)) > 0 || displacesPods(in) }

// disruptsNodes reports whether the run drains a node or restarts one of its node components.
func disruptsNodes(in Input) bool {
	for _, p := range in.Planned {
		for _, w := range p.Waves {
			if w.Wave.DisruptsNodes && slices.ContainsFunc(w.Batches, plan.Batch.Interrupts) {
				return true
			}
		}
	}
	return reboots(in) || drainsNodes(in)
}

// rolloutChecks reports checks and hooks that cannot work. It runs no command. A check that is wrong for this cluster
// blocks only a run that would wait for it, because other runs may be what creates its objects.
func rolloutChecks(ctx context.Context, in Input) []finding.Finding {
	s := in.Cluster.Spec
	if invalid := invalidExpressions(s); len(invalid) > 0 {
		return invalid
	}
	var out []finding.Finding
	add := func(needed bool, message string, do remedy.Steps) {
		f := finding.Finding{Check: "rollout-checks", Severity: finding.SeverityWarning, Message: message, Remedy: do}
		if needed {
			f.Severity = finding.SeverityError
		}
		out = append(out, f)
	}
	ctx, cancel := timescale.WithIdleTimeout(ctx, ReadinessTimeout)
	defer cancel()
	for i, c := range s.Spec.UpgradePolicy.Checks {
		skip := remedy.Do("correct the check").Then("to continue without it, add --skip-check %s", c.Name)
		switch {
		case s.SkipsWait(c.Name, ""):
		case c.Objects == nil:
			if err := findProgram(s, c.Command[0]); err != nil {
				add(disruptsNodes(in), fmt.Sprintf("%s.command: %v", checkPath(i), err), skip)
			}
		case in.Observed.Nodes != nil: // The API responds.
			switch err := disruption.Evaluate(ctx, in.Kube, c); {
			case errors.Is(err, kube.ErrUnknownKind), errors.Is(err, disruption.ErrNoMatch):
				add(disruptsNodes(in), fmt.Sprintf("%s.objects: %v", checkPath(i), err), skip)
			case errors.As(err, new(disruption.ExpressionError)): // A field may be absent only for now.
				add(false, fmt.Sprintf("%s.expression: %v", checkPath(i), err), remedy.Do("correct the expression, because a rollout waits until it is true"))
			case err != nil && disruptsNodes(in):
				add(false, fmt.Sprintf("%s: check %s does not hold now, so the rollout will wait for it: %v", checkPath(i), c.Name, err), nil)
			}
		}
	}
	hooks := s.Spec.UpgradePolicy.Hooks
	for i, h := range []*spec.Hook{hooks.BeforeDrain, hooks.AfterUncordon} {
		if h == nil {
			continue
		}
		if err := findProgram(s, h.Command[0]); err != nil {
			add(drainsNodes(in), fmt.Sprintf("spec.upgradePolicy.hooks.%s.command: %v", []string{"beforeDrain", "afterUncordon"}[i], err), nil)
		}
	}
	return out
}

func findProgram(s *spec.Cluster, program string) error {
	path := program
	if strings.Contains(program, "/") && !filepath.IsAbs(program) {
		path = filepath.Dir(s.File) + "/" + program
	}
	if _, err := exec.LookPath(path); err != nil {
		return fmt.Errorf("%s does not exist on this machine or is not executable", program)
	}
	return nil
}
