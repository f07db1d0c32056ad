package replace

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"clusterctl/e2e/workflowtest"
	"clusterctl/phases/model/command"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/provision"
	"clusterctl/provision/cloud/layout"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// fleet is a cloud whose machines are outdated until they are replaced. One run can be interrupted.
type fleet struct {
	provision.Provider
	outdated  map[string]bool // by existing machine
	interrupt int             // number of the run that fails
	created   bool            // that run fails after it has created the new machine
	runs      []string
}

func (f *fleet) Inventory(_ context.Context, s *spec.Cluster) (inventory.Inventory, error) {
	return layout.Inventory(s, layout.Machines(s, 1), layout.Outputs{}, layout.Login{}), nil
}

func (f *fleet) Preview(ctx context.Context, s *spec.Cluster) (out []provision.Change, err error) {
	inv, err := f.Inventory(ctx, s)
	verbs := map[string]provision.Verb{}
	for name := range f.outdated {
		verbs[name] = provision.Delete
	}
	for _, name := range inv.Names() {
		switch outdated, exists := f.outdated[name]; {
		case outdated:
			verbs[name] = provision.Replace
		case exists:
			verbs[name] = provision.Keep
		default:
			verbs[name] = provision.Create
		}
	}
	for name, verb := range verbs {
		out = append(out, provision.Change{Verb: verb, Kind: "host", Name: name})
	}
	return out, err
}

// step is a run of a rolling replacement in a test.
type step = func(context.Context, session.Session, run.Intent, Request) (*run.Result, error)

// rollWith runs Outdated with one function for all of its runs.
func rollWith(ctx context.Context, s session.Session, roll Roll, do step) (*run.Result, error) {
	r := newRolling(s, command.ReplaceOutdated, nil)
	r.replace, r.reconcile = do, func(ctx context.Context, s session.Session, intent run.Intent) (*run.Result, error) {
		return do(ctx, s, intent, Request{})
	}
	return r.outdated(ctx, roll)
}

// run does to the machines what replace and up do.
func (f *fleet) run(ctx context.Context, o session.Session, intent run.Intent, request Request) (*run.Result, error) {
	inv, err := f.Inventory(ctx, o.Spec)
	if !intent.Confirmed {
		err = errors.Join(err, o.Operator.Confirm(ctx, "single run"))
	}
	if err := errors.Join(err, intent.Begin(o.State)); err != nil {
		return nil, err
	}
	f.runs = append(f.runs, fmt.Sprintf("%s/%d", strings.TrimPrefix(request.Host, "dev-"), len(inv.Hosts)))
	delete(f.outdated, request.Host)
	if len(f.runs) == f.interrupt && !f.created {
		return nil, workflowtest.ErrNo
	}
	for _, name := range inv.Names() {
		if _, exists := f.outdated[name]; !exists {
			f.outdated[name] = false
		}
	}
	if len(f.runs) == f.interrupt {
		return nil, workflowtest.ErrNo
	}
	maps.DeleteFunc(f.outdated, func(name string, _ bool) bool { return !slices.Contains(inv.Names(), name) })
	return &run.Result{}, nil
}

func (f *fleet) reset() {
	*f = fleet{outdated: map[string]bool{"dev-cp-1": true, "dev-cp-2": false, "dev-cp-3": true, "dev-web-1": true, "dev-web-2": true, "dev-db-1": false}}
}

func outdatedFleet(t *testing.T) (session.Session, *workflowtest.Operator, *fleet) {
	t.Helper()
	o, p, _ := workflowtest.Living(t)
	var err error
	o.Spec, err = spec.Parse("dev.yaml", []byte(`apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: dev}
spec:
  kubernetes: {version: v1.37.4}
  provider: {aws: {region: eu-central-1, zones: [eu-central-1a], access: {sshFrom: [198.51.100.0/24]}}}
  controlPlane: {replicas: 3}
  workers: [{name: web, replicas: 2}, {name: db, replicas: 1}]
`))
	if err != nil {
		t.Fatal(err)
	}
	f := &fleet{}
	f.reset()
	o.Spec.Hash, o.Provider = "first", f
	return o, p, f
}

func TestReplaceOutdatedRollsControlPlanesThenSurgesWorkers(t *testing.T) {
	o, p, f := outdatedFleet(t)
	for _, c := range []struct {
		roll Roll
		want string
	}{{Roll{NoSurge: true}, "cp-1/6 cp-3/6 web-1/6 web-2/6 /6"}, {Roll{}, "cp-1/6 cp-3/6 web-3/7 web-1/7 web-2/7 /6"}} {
		f.reset()
		p.Asked = nil
		_, err := rollWith(t.Context(), o, c.roll, f.run)
		if got := strings.Join(f.runs, " "); err != nil || got != c.want || len(p.Asked) != 1 {
			t.Errorf("%+v: runs %s, want %s; prompts %q, error %v", c.roll, got, c.want, p.Asked, err)
		}
	}
	if notes := p.Plans[1].Notes; notes[0].Cause != "if the cloud has no room for a temporary worker, add --no-surge" {
		t.Errorf("notes: %q", notes)
	}
	f.runs = nil
	if result, err := rollWith(t.Context(), o, Roll{}, f.run); result != nil || err != nil || len(f.runs) > 0 {
		t.Errorf("without outdated hosts: runs %q, error %v", f.runs, err)
	}

	f.reset()
	p.Answer = func(string) error { return workflowtest.ErrNo }
	_, err := rollWith(t.Context(), o, Roll{}, f.run)
	if begun, _ := o.State.Replacement(); !errors.Is(err, workflowtest.ErrNo) || len(f.runs) > 0 || begun.Spec != "" {
		t.Errorf("declined: runs %q, record %+v, error %v", f.runs, begun, err)
	}
}

func TestReplaceOutdatedResumesAfterEveryRun(t *testing.T) {
	o, _, f := outdatedFleet(t)
	all := []string{"cp-1/6", "cp-3/6", "web-3/7", "web-1/7", "web-2/7", "/6"}
	for i := range all {
		for _, created := range []bool{false, true} {
			f.reset()
			f.interrupt, f.created = i+1, created
			if _, err := rollWith(t.Context(), o, Roll{}, f.run); !errors.Is(err, workflowtest.ErrNo) {
				t.Fatalf("run %d was not interrupted: %v", i+1, err)
			}
			_, err := rollWith(t.Context(), o, Roll{}, f.run)
			if want := slices.Concat(all[:i+1], all[i:]); err != nil || !slices.Equal(f.runs, want) || len(f.outdated) != 6 {
				t.Errorf("interrupted in %s: runs %q, want %q; machines %v, error %v", all[i], f.runs, want, f.outdated, err)
			}
		}
	}
}

func TestReplaceOutdatedKeepsAHostThatMatchesAnEditedSpec(t *testing.T) {
	o, _, f := outdatedFleet(t)
	f.interrupt, f.created = 2, true
	if _, err := rollWith(t.Context(), o, Roll{}, f.run); !errors.Is(err, workflowtest.ErrNo) {
		t.Fatal(err)
	}
	o.Spec.Hash = "second"
	if _, err := rollWith(t.Context(), o, Roll{}, f.run); err != nil || f.runs[2] != "web-3/7" {
		t.Errorf("runs %q, error %v", f.runs, err)
	}
}
