package standby

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	k8stesting "k8s.io/client-go/testing"

	"clusterctl/components/autoscaler/scaling"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/provision/event"
	"clusterctl/provision/host"
	"clusterctl/provision/spec"
)

const maxAwake = 2

// pool is a record, and a model of the autoscaler that takes one step before each read of it.
type pool struct {
	t      *testing.T
	random *rand.Rand
	base   *cluster.Model
	env    *engine.Env

	mu         sync.Mutex
	record     scaling.Record
	on, broken map[string]bool
	demand     int
	kill       func() // may end the current run
}

func (p *pool) names() []string { return slices.Sorted(maps.Keys(p.record.Hosts)) }

func (p *pool) autoscale() {
	for _, name := range p.names() {
		h := p.record.Hosts[name]
		switch {
		case h.Available(time.Now()) && p.demand > 0 && p.random.IntN(3) == 0:
			h.Phase, h.Claim, p.demand = scaling.Starting, name, p.demand-1
		case h.Phase == scaling.Starting:
			h.Phase, p.on[name] = scaling.Running, true
		case h.Phase == scaling.Released:
			h.Phase = scaling.Stopping
		case h.Phase == scaling.Stopping:
			h.Phase, h.Claim, p.on[name] = scaling.Standby, "", false
		}
		p.record.Hosts[name] = h
	}
}

func (p *pool) serve(action k8stesting.Action) (bool, runtime.Object, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.kill()
	update, writes := action.(k8stesting.UpdateAction)
	if !writes {
		p.autoscale()
		data, err := p.record.Encode()
		return true, &corev1.ConfigMap{Data: data}, err
	}
	next, err := scaling.Decode(update.GetObject().(*corev1.ConfigMap).Data)
	for name, h := range next.Hosts {
		if before := p.record.Hosts[name]; before.Claim != "" && (h.Claim == "" || h.Phase != before.Phase) {
			p.t.Errorf("%s is in use, and goes from %s to %s", name, before.Phase, h.Phase)
		}
	}
	p.record = next
	return true, update.GetObject(), err
}

func (p *pool) powerOn(_ context.Context, c host.Cmd) (host.Result, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	name := strings.TrimPrefix(c.Args[len(c.Args)-1], "--start=")
	if !p.record.Hosts[name].Awake() {
		p.t.Errorf("%s is started in phase %s", name, p.record.Hosts[name].Phase)
	}
	if p.broken[name] && !p.on[name] {
		return host.Result{}, &host.ExitError{Code: 1, Stderr: "no BMC"}
	}
	p.on[name] = true
	return host.Result{}, nil
}

// survey returns the hosts that a run would change now.
func (p *pool) survey() (awake []string) {
	c := p.base.WithScaling(&scaling.Record{Hosts: maps.Clone(p.record.Hosts)})
	for _, name := range p.names() {
		if !p.on[name] {
			c.Hosts[name] = cluster.HostStatus{Condition: cluster.Standby, Scope: cluster.Excluded}
		}
	}
	p.env.Use(c)
	return slices.DeleteFunc(p.names(), c.OnStandby)
}

// up calls the package as a run does, and requires that each host is either updated or reported.
func (p *pool) up(ctx context.Context) error {
	var r Run
	var skipped []error
	p.survey()
	err := r.Begin(ctx, p.env, true, event.Discard)
	for again := true; again && err == nil; {
		p.survey()
		again, skipped, err = r.Next(ctx, p.env, event.Discard)
	}
	if err == nil {
		err = Release(ctx, p.env, event.Discard)
	}
	for name, h := range p.record.Hosts {
		if err == nil && h.Installed.Revision == "" && !strings.Contains(fmt.Sprint(skipped), name) {
			p.t.Errorf("%s silently remains outdated: %+v", name, h)
		}
	}
	return errors.Join(append(skipped, err)...)
}

func (p *pool) patch(ctx context.Context) {
	patched := p.survey()
	err := Visit(ctx, p.env, slices.DeleteFunc(p.names(), func(name string) bool { return slices.Contains(patched, name) }), event.Discard, func(batch []string) error {
		awake := p.survey()
		if patched = append(patched, batch...); len(batch) > maxAwake || slices.ContainsFunc(batch, func(name string) bool { return !slices.Contains(awake, name) }) {
			p.t.Errorf("the batch is %v, and %v are awake", batch, awake)
		}
		return ctx.Err()
	})
	if err == nil && len(patched) != len(p.record.Hosts) {
		p.t.Errorf("only %v were patched", patched)
	}
}

func (p *pool) event() {
	ctx, cancel := context.WithCancel(p.t.Context())
	defer cancel()
	left, name := p.random.IntN(25), p.names()[p.random.IntN(len(p.record.Hosts))]
	p.kill = func() {
		if left--; left == 0 {
			cancel()
		}
	}
	h := p.record.Hosts[name]
	switch p.demand = p.random.IntN(2); p.random.IntN(6) {
	case 0:
		p.broken[name] = !p.broken[name]
	case 1:
		p.on[name] = true
	case 2: // Between runs, the autoscaler scales down and takes hosts back.
		h.Phase = cmp.Or(map[scaling.Phase]scaling.Phase{scaling.Running: scaling.Draining, scaling.Draining: scaling.Stopping, scaling.Maintenance: scaling.Released}[h.Phase], h.Phase)
		p.record.Hosts[name] = h
	case 3:
		p.patch(ctx)
	default:
		h.Installed.Revision = "previous"
		p.record.Hosts[name] = h
		_ = p.up(ctx) // It may be killed.
	}
}

func TestStandbySequences(t *testing.T) {
	base := phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 1, 3, ""), phasetest.NewSecrets(t))
	base.Spec.Spec.Workers[0].Autoscaling = &spec.Autoscaling{Max: 3, MaxAwake: maxAwake}
	base.Running = cluster.Versions{"cp-1": {scaling.Name: "v1.1.0"}}
	for seed := uint64(0); seed < 100 && !t.Failed(); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { playSequence(t, base, seed) })
		})
	}
}

func playSequence(t *testing.T, base *cluster.Model, seed uint64) {
	stage, api := phasetest.StageOf(t, base), &fake.Clientset{}
	p := &pool{t: t, random: rand.New(rand.NewPCG(seed, 0)), base: base, env: stage.Env, record: scaling.Record{Hosts: map[string]scaling.Host{}}, on: map[string]bool{}, broken: map[string]bool{}}
	api.AddReactor("*", "configmaps", p.serve)
	api.AddReactor("*", "nodes", func(k8stesting.Action) (bool, runtime.Object, error) {
		return true, nil, health.Final(errors.New("the model has no Nodes"))
	})
	stage.Env.Kube.Interface = api
	stage.Fakes["cp-1"].Handle(p.powerOn, "env")
	for _, a := range base.Spec.AutoscaledHosts() {
		p.record.Hosts[a.Name] = scaling.Host{Phase: scaling.Standby, Node: scaling.Node{ProviderID: a.Name}}
		stage.Fakes[a.Name].Handle(func(context.Context, host.Cmd) (host.Result, error) { return host.Result{Stdout: []byte("boot")}, nil }, "sh", "-c")
	}
	for range 8 {
		p.event()
	}
	p.broken, p.kill, p.demand = nil, func() {}, 0
	if err := p.up(t.Context()); err != nil {
		t.Error(err)
	}
	for name, h := range p.record.Hosts {
		if h.Claim == "" && !h.Available(time.Now()) {
			t.Errorf("scaling remains paused for %s: %+v", name, h)
		}
	}
}
