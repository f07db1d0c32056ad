package disruption

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/google/cel-go/cel"
	"github.com/google/cel-go/common/types"
	"github.com/google/cel-go/ext"

	"clusterctl/phases/clients/health"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/report/redact"
	"clusterctl/provision/event"
	"clusterctl/provision/fanout"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// Command runs a command of the spec for a node, with access to the cluster. It returns the combined output.
type Command func(ctx context.Context, node string, argv []string) ([]byte, error)

// ErrNoMatch says that the selection of a check has no objects.
var ErrNoMatch = errors.New("no object matches")

// ExpressionError says that a check's expression has no boolean result for an object.
type ExpressionError struct{ error }

// Compile returns the program of a check's CEL expression.
func Compile(expression string) (cel.Program, error) {
	env, err := cel.NewEnv(cel.Variable("object", cel.DynType), cel.OptionalTypes(), cel.CrossTypeNumericComparisons(true), ext.Strings())
	if err != nil {
		return nil, err
	}
	ast, issues := env.Compile(expression)
	if issues.Err() != nil {
		first := issues.Errors()[0]
		return nil, fmt.Errorf("column %d: %s", first.Location.Column()+1, first.Message)
	}
	if t := ast.OutputType(); !t.IsExactType(cel.BoolType) && !t.IsExactType(cel.DynType) {
		return nil, fmt.Errorf("the result must be a bool, not %s", t)
	}
	const interruptEvery = 100 // iterations of a comprehension
	return env.Program(ast, cel.InterruptCheckFrequency(interruptEvery))
}

// Evaluate returns nil if a check's expression is true for all of its objects, and there is at least one.
func Evaluate(ctx context.Context, api *kube.Client, c spec.RolloutCheck) error {
	program, err := Compile(c.Expression)
	if err != nil {
		return err
	}
	o := c.Objects
	objects, err := api.Select(ctx, kube.Selection{APIVersion: o.APIVersion, Kind: o.Kind, Namespace: o.Namespace, Name: o.Name, Labels: o.Selector})
	if err != nil {
		return err
	}
	if len(objects) == 0 {
		return ErrNoMatch
	}
	var failed []error
	for _, object := range objects {
		name := strings.TrimPrefix(object.GetNamespace()+"/"+object.GetName(), "/")
		switch result, _, err := program.ContextEval(ctx, map[string]any{"object": object.Object}); {
		case err != nil && o.Kind == "Secret": // The error can quote a value.
			failed = append(failed, ExpressionError{fmt.Errorf("the expression fails for Secret %s", name)})
		case err != nil:
			failed = append(failed, ExpressionError{fmt.Errorf("the expression fails for %s %s: %w", o.Kind, name, err)})
		case result.Type() != types.BoolType:
			failed = append(failed, ExpressionError{fmt.Errorf("the result for %s %s must be a bool, not %s", o.Kind, name, result.Type().TypeName())})
		case result != types.True:
			failed = append(failed, fmt.Errorf("the expression is not true for %s %s", o.Kind, name))
		}
	}
	if len(failed) > 1 {
		return fmt.Errorf("%w (and for %d more)", failed[0], len(failed)-1)
	}
	return errors.Join(failed...)
}

// checks returns the conditions that must hold before a node is disrupted.
func (g *Guard) checks(node string) []health.Condition {
	var out []health.Condition
	for _, c := range g.Spec.Spec.UpgradePolicy.Checks {
		if g.Spec.SkipsWait(c.Name, node) {
			continue
		}
		var last error // of the last command that ran to its end
		out = append(out, health.Condition{Name: "check " + c.Name, Host: node, Timeout: c.Limit(), Every: 2 * time.Second,
			Check: func(ctx context.Context) error {
				if c.Objects != nil {
					return g.evaluate(ctx, c)
				}
				err := g.run(ctx, node, c.Command)
				if err != nil && ctx.Err() != nil {
					return cmp.Or(last, fmt.Errorf("the command did not finish in time: %w", err))
				}
				last = err
				return err
			},
			Remedy: func(context.Context) remedy.Steps {
				return remedy.Do("fix the cause and run the same command again").Then("to continue without this check, add --skip-check %s", c.Name)
			},
		})
	}
	return out
}

// evaluate is Evaluate for all nodes that wait at the same time. A command cannot be shared, because it gets the node's name.
func (g *Guard) evaluate(ctx context.Context, c spec.RolloutCheck) error {
	shared, _ := g.evaluations.LoadOrStore(c.Name, new(fanout.Shared))
	return shared.(*fanout.Shared).Do(func() error { return Evaluate(ctx, g.API(), c) })
}

// hook runs a hook of the spec once. The hook may be nil.
func (g *Guard) hook(ctx context.Context, phase, node, field string, h *spec.Hook) (err error) {
	if h == nil {
		return nil
	}
	began, text := time.Now(), "run the "+field+" hook"
	g.Events.Emit(event.Event{Time: began, Kind: event.Note, Phase: phase, Host: node, Text: text})
	limited, cancel := context.WithTimeout(ctx, h.Limit())
	defer cancel()
	if err = g.run(limited, node, h.Command); err == nil || ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if limited.Err() != nil {
		err = fmt.Errorf("it did not finish within %s: %w", h.Limit(), err)
	}
	return remedy.With(fmt.Errorf("%s: spec.upgradePolicy.hooks.%s failed: %w", node, field, err), remedy.Do("fix the hook, then run the same command again"))
}

// run runs a command, and puts the end of its output into the error. It does not wrap the command's error, because the
// exit code of the command must not become that of clusterctl.
func (g *Guard) run(ctx context.Context, node string, argv []string) error {
	output, err := g.Command(ctx, node, argv)
	if err == nil {
		return nil
	}
	const most = 20
	lines := strings.Split(strings.TrimSpace(string(output)), "\n")
	if tail := strings.Join(lines[max(0, len(lines)-most):], "\n"); tail != "" {
		return fmt.Errorf("%s: %v; its output was:\n%w", argv[0], err, redact.Output(tail))
	}
	return fmt.Errorf("%s: %v", argv[0], err)
}
