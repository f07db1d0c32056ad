package gate

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"clusterctl/phases/clients/health"
	"clusterctl/phases/engine"
	"clusterctl/provision/event"
	"clusterctl/provision/fanout"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

const (
	filesTimeout    = 5 * time.Second
	cniDelay        = 15 * time.Second // until a CNI's agent lets the traffic of a new pod pass
	settingsTimeout = 30 * time.Second
	pullsTimeout    = 20 * time.Second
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
	settle  time.Duration // how long a test must fail before the baseline excuses it
}

// Tester tests what a host is for: its components, its ports, its pods, its etcd member and its name resolution.
type Tester struct{}

var _ engine.Tester = Tester{}

// hostTest is the baseline or the test of one change.
type hostTest struct {
	*engine.Env
	engine.Change
	before *engine.Baseline // nil during the baseline
	fresh  bool             // the run has installed the host

	pod       *testPod // kept between attempts, because a CNI may need time to connect it
	removePod func()
	rejected  error // why the kubelet has not admitted the pod

	mu   sync.Mutex
	seen []string
}

func (t *hostTest) see(entry string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.seen = append(t.seen, entry)
}

// Baseline runs the tests before a change, and reports those that fail.
func (Tester) Baseline(ctx context.Context, r engine.Rollout, c engine.Change) engine.Baseline {
	t := &hostTest{Env: r.Env, Change: c}
	failed := t.failing(ctx)
	out := engine.Baseline{Excused: slices.Sorted(maps.Keys(failed)), Seen: t.seen}
	for _, name := range out.Excused {
		r.Events.Emit(event.Event{Time: time.Now(), Kind: event.Note, Phase: r.Phase, Host: c.Host.Name, Text: "not tested after the change: " + name + ": " + failed[name].Error()})
	}
	return out
}

// Test returns nil when all tests pass that are not excused.
func (Tester) Test(ctx context.Context, r engine.Rollout, c engine.Change, before engine.Baseline) error {
	err := (&hostTest{Env: r.Env, Change: c, before: &before}).wait(ctx, r)
	if err == nil && slices.ContainsFunc(before.Seen, func(entry string) bool { return strings.HasPrefix(entry, seenImage) }) {
		r.PullsTested.Store(true)
	}
	return err
}

// TestNewHost tests the pods of a node that the run has installed. It has no baseline, so a test counts only if it passes
// on another node.
func TestNewHost(ctx context.Context, r engine.Rollout, name string) error {
	h, _ := r.Cluster.Inventory.Get(name)
	t := &hostTest{Env: r.Env, Change: engine.Change{Host: h, Scope: engine.WholeHost}, fresh: true}
	others := slices.DeleteFunc(t.nodes(), func(o inventory.Host) bool { return o.Name == name })
	if h.Role == inventory.Etcd || r.Skipped(name) || !r.Cluster.Hosts[name].InScope() || len(others) == 0 || len(t.failing(ctx)) == 0 {
		return nil
	}
	other := &hostTest{Env: r.Env, Change: engine.Change{Host: others[len(others)-1], Scope: engine.WholeHost}, fresh: true}
	if len(other.failing(ctx)) > 0 {
		return nil
	}
	t.before = &engine.Baseline{Seen: other.seen}
	return t.wait(ctx, r)
}

func (t *hostTest) failing(ctx context.Context) results {
	defer t.dropPod()
	return baseline(ctx, t.functions())
}

func (t *hostTest) wait(ctx context.Context, r engine.Rollout) error {
	defer t.dropPod()
	timeout := proofTimeout
	switch {
	case t.Scope == engine.Files:
		timeout = filesTimeout
	case t.Reboots:
		timeout = bootedTimeout
	case t.Settings:
		timeout = settingsTimeout
	}
	var conditions []health.Condition
	for _, f := range t.functions() {
		conditions = append(conditions, f.condition(t.Host.Name, t.before.Excused, timeout))
	}
	return health.Wait(ctx, conditions, r.Phase, r.Events)
}

// functions is the list of a host's tests.
func (t *hostTest) functions() (out []function) {
	pods := function{name: "a new pod works", test: t.pods}
	if !t.Cluster.Network().Brought() {
		pods.settle = cniDelay
	}
	if t.fresh { // Verify has tested the rest.
		return []function{pods}
	}
	whole := t.Scope == engine.WholeHost
	node := whole && t.Cluster.IsNode(t.Host.Name)
	for _, row := range []struct {
		applies bool
		function
	}{
		{(t.Settings || t.Command) && (t.Scope == engine.Files || t.before == nil), function{name: "changed files are valid", test: t.files}},
		{t.changesPulls(), function{name: "images in use resolve", test: t.pulls, timeout: pullsTimeout}},
		{t.Scope >= engine.Member && t.Cluster.Running[t.Host.Name]["etcd"] != "", function{name: "etcd member stores writes", test: t.member}},
		{whole && t.Settings, function{name: "host resolves names", test: t.resolver}},
		{whole, function{name: "components are healthy", test: t.components}},
		{whole, function{name: "ports are open", test: t.ports}},
		{node, function{name: "host reaches the cluster network", test: t.paths}},
		{node, function{name: "other nodes reach the host's pods", test: t.inbound}},
		{node, pods},
		{node && t.Settings && !t.Reboots, function{name: "packet filter rules exist", test: t.rules}},
	} {
		if row.applies {
			out = append(out, row.function)
		}
	}
	if node {
		out = append(out, staticPods(t.Env, t.Host, t.Resources)...)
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

// failing returns the tests that ran and failed in each of at least two attempts. A test that failed by chance would no longer protect the host.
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
	failed, settled := attempt(), time.Now().Add(timescale.Of(ctx, f.settle))
	_ = wait.PollUntilContextCancel(ctx, time.Second, true, func(context.Context) (bool, error) { // The caller reports a canceled context.
		if len(failed) > 0 {
			again := attempt()
			maps.DeleteFunc(failed, func(name string, _ error) bool { return again[name] == nil })
		}
		return len(failed) == 0 || !time.Now().Before(settled), nil
	})
	for name, err := range failed {
		failed[name] = errors.New(remedy.Explain(err).Merge().Cause)
	}
	return failed
}

func (f function) condition(host string, excused []string, timeout time.Duration) health.Condition {
	failures := 0
	return health.Condition{
		Name: f.name, Host: host, Timeout: max(f.timeout, timeout), Every: 400 * time.Millisecond, Steady: f.steady,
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
			errs = append(errs, fmt.Errorf("%s: %s", name, remedy.Explain(err).Merge().Cause))
		}
	}
	return errors.Join(errs...)
}
