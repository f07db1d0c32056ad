package gate

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"clusterctl/components/resource"
	"clusterctl/phases/engine"
	"clusterctl/phases/health"
	"clusterctl/provision/fanout"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

const (
	proofTimeout    = 30 * time.Second
	bootedTimeout   = 2 * time.Minute // After a boot, the pods of cluster DNS may still be starting.
	baselineTimeout = 45 * time.Second
)

// results has an entry for each test that applies to a host. The key says what is wrong if the value is not nil.
type results map[string]error

// function is something that a host is for.
type function struct {
	name    string // of its condition
	test    func(context.Context) results
	timeout time.Duration // zero: proofTimeout
	steady  time.Duration
}

// Prove tests what a host is for: its pods, its etcd member and its name resolution. It does not depend on what changes.
func Prove(ctx context.Context, e *engine.Env, h inventory.Host, changed []resource.Resource) engine.Baseline {
	functions := []function{{name: "host resolves names", test: func(ctx context.Context) results { return testResolver(ctx, e, h) }}}
	if e.Cluster.Running[h.Name]["etcd"] != "" {
		functions = append(functions, function{name: "etcd member stores writes", test: func(ctx context.Context) results { return testMember(ctx, e, h) }})
	}
	if e.Cluster.IsNode(h.Name) {
		functions = append(functions, function{name: "a new pod works", test: func(ctx context.Context) results { return testPods(ctx, e, h) }})
		functions = append(functions, staticPods(e, h, changed)...)
	}
	timeout := proofTimeout
	if slices.ContainsFunc(changed, func(r resource.Resource) bool { return r.Key().Kind == resource.KindReboot }) {
		timeout = bootedTimeout
	}
	return baseline(ctx, h.Name, functions, timeout)
}

// baseline runs the tests, and returns conditions for those that pass.
func baseline(ctx context.Context, name string, functions []function, timeout time.Duration) engine.Baseline {
	before := make([]results, len(functions))
	_ = fanout.Each(ctx, len(functions), functions, func(i int, f function) error { // The caller's next step reports a canceled context.
		before[i] = f.best(ctx)
		return nil
	})
	out := engine.Baseline{Conditions: func() (conditions []health.Condition) {
		for i, f := range functions {
			if slices.Contains(slices.Collect(maps.Values(before[i])), nil) {
				conditions = append(conditions, f.condition(name, before[i], timeout))
			}
		}
		return conditions
	}}
	for _, r := range before {
		out.Failures = append(out.Failures, r.failures(func(string) bool { return true })...)
	}
	return out
}

// best runs the tests again after a failure, because a test that fails by chance would no longer protect the host.
func (f function) best(ctx context.Context) results {
	best := results{}
	for range 2 {
		attempt, cancel := timescale.WithTimeout(ctx, baselineTimeout)
		for name, err := range f.test(attempt) {
			if earlier, tested := best[name]; !tested || earlier != nil {
				best[name] = err
			}
		}
		cancel()
		if errors.Join(slices.Collect(maps.Values(best))...) == nil {
			break
		}
	}
	return best
}

func (f function) condition(host string, before results, timeout time.Duration) health.Condition {
	passed := func(name string) bool { err, tested := before[name]; return tested && err == nil }
	return health.Condition{
		Name: f.name, Host: host, Timeout: max(f.timeout, timeout), Every: time.Second, Steady: f.steady,
		Check: func(ctx context.Context) error {
			err := errors.Join(f.test(ctx).failures(passed)...)
			if err != nil && ctx.Err() != nil {
				return ctx.Err() // The previous attempt has the real reason.
			}
			return err
		},
	}
}

// failures returns the errors of the selected tests as text, without the remedies and exit codes of their causes.
func (r results) failures(selected func(name string) bool) (out []error) {
	for _, name := range slices.Sorted(maps.Keys(r)) {
		if r[name] != nil && selected(name) {
			out = append(out, fmt.Errorf("%s: %s", name, withoutRemedy(r[name])))
		}
	}
	return out
}

func withoutRemedy(err error) string {
	if advised, ok := errors.AsType[*remedy.Error](err); ok {
		return advised.Err.Error()
	}
	return err.Error()
}
