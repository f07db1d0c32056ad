package dataplane

import (
	"context"

	"clusterctl/components/coredns"
	"clusterctl/phases/report/finding"
)

// Fault is an error of Ask. Its scope says which other failures would cause it.
type Fault struct {
	error
	Scope finding.Scope
}

func (f *Fault) Unwrap() error { return f.error }

// scoped returns a question whose error is a *Fault.
func scoped(scope finding.Scope, ask func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		if err := ask(ctx); err != nil {
			scope.Symptom = true
			return &Fault{err, scope}
		}
		return nil
	}
}

var dnsScope = finding.Scope{Layer: finding.Addons, Namespace: coredns.Namespace}
