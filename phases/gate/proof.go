package gate

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"clusterctl/phases/engine"
	"clusterctl/phases/health"
	"clusterctl/provision/fanout"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

const (
	settingsTimeout = 30 * time.Second
	proofTimeout    = time.Minute
	bootedTimeout   = 2 * time.Minute // After a boot, the pods of cluster DNS may still be starting.
	baselineTimeout = 45 * time.Second
	// fewestFailures is how often a test must fail before a timeout ends the proof. A slow host gets more time for that.
	fewestFailures = 3
)

// results has an entry for each test that applies to a host. The key says what is wrong if the value is not nil. An
// unfinished reboot stores keys in the state, so they must not change.
type results map[string]error

// inconclusiveError is the result of a test that could not run. Such a test neither passes nor is excused.
type inconclusiveError struct{ error }

func (e inconclusiveError) Unwrap() error { return e.error }

// function is something that a host is for.
type function struct {
	name string // of its condition
	// test omits the excused tests, because a failing test is slow.
	test    func(ctx context.Context, excused []string) results
	timeout time.Duration // if it exceeds that of the change
	steady  time.Duration
}

// Prover tests what a host is for: its pods, its etcd member and its name resolution.
type Prover struct{}

var _ engine.Prover = Prover{}

// Baseline returns the tests that fail before a change.
func (Prover) Baseline(ctx context.Context, e *engine.Env, c engine.Change) map[string]error {
	return baseline(ctx, functionsOf(e, c))
}

// Conditions hold when all tests pass that are not excused.
func (Prover) Conditions(e *engine.Env, c engine.Change, excused []string) (out []health.Condition) {
	timeout := proofTimeout
	if c.Reboots {
		timeout = bootedTimeout
	} else if c.Settings {
		timeout = settingsTimeout
	}
	for _, f := range functionsOf(e, c) {
		out = append(out, f.condition(c.Host.Name, excused, timeout))
	}
	return out
}

func functionsOf(e *engine.Env, c engine.Change) (out []function) {
	h := c.Host
	if c.Settings {
		out = append(out, function{name: "host resolves names", test: func(ctx context.Context, excused []string) results { return testResolver(ctx, e, h, excused) }})
	}
	if e.Cluster.Running[h.Name]["etcd"] != "" {
		out = append(out, function{name: "etcd member stores writes", test: func(ctx context.Context, excused []string) results { return testMember(ctx, e, h, excused) }})
	}
	if e.Cluster.IsNode(h.Name) && !c.EtcdOnly {
		out = append(out, function{name: "a new pod works", test: func(ctx context.Context, excused []string) results { return testPods(ctx, e, c, excused) }})
		out = append(out, function{name: "packet filter rules exist", test: func(ctx context.Context, excused []string) results { return testRules(ctx, e, h, excused) }})
		out = append(out, staticPods(e, h, c.Resources)...)
	}
	return out
}

func baseline(ctx context.Context, functions []function) results {
	failed := make([]results, len(functions))
	_ = fanout.Each(ctx, len(functions), functions, func(i int, f function) error { // The caller's next step reports a canceled context.
		failed[i] = f.failing(ctx)
		return nil
	})
	out := results{}
	for _, r := range failed {
		maps.Copy(out, r)
	}
	return out
}

// failing returns the tests that ran and failed twice. A test that failed by chance would no longer protect the host.
func (f function) failing(ctx context.Context) results {
	attempt := func() results {
		limited, cancel := timescale.WithTimeout(ctx, baselineTimeout)
		defer cancel()
		r := f.test(limited, nil)
		if limited.Err() != nil { // Each test has a shorter limit, so the host was too slow to run them.
			return nil
		}
		maps.DeleteFunc(r, func(_ string, err error) bool { return err == nil || errors.As(err, new(inconclusiveError)) })
		return r
	}
	first := attempt()
	if len(first) == 0 {
		return nil
	}
	out := results{}
	for name, err := range attempt() {
		if first[name] != nil {
			out[name] = errors.New(withoutRemedy(err))
		}
	}
	return out
}

func (f function) condition(host string, excused []string, timeout time.Duration) health.Condition {
	failures := 0
	return health.Condition{
		Name: f.name, Host: host, Timeout: max(f.timeout, timeout), Every: time.Second, Steady: f.steady,
		Busy: func(context.Context) bool { return failures < fewestFailures },
		Check: func(ctx context.Context) error {
			err := f.test(ctx, excused).failure(excused)
			if err == nil {
				return nil
			}
			if ctx.Err() != nil {
				return ctx.Err() // The previous attempt has the real reason.
			}
			failures++
			return err
		},
	}
}

// failure returns the errors of the tests that count as text, without the remedies and exit codes of their causes.
func (r results) failure(excused []string) error {
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(r)) {
		switch err := r[name]; {
		case err == nil || slices.Contains(excused, name):
		case errors.As(err, new(inconclusiveError)):
			errs = append(errs, fmt.Errorf("a test cannot run: %s", err))
		default:
			errs = append(errs, fmt.Errorf("%s: %s", name, withoutRemedy(err)))
		}
	}
	return errors.Join(errs...)
}

func withoutRemedy(err error) string {
	if advised, ok := errors.AsType[*remedy.Error](err); ok {
		return advised.Err.Error()
	}
	return err.Error()
}
