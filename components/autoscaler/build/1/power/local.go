package power

import (
	"context"
	"net/http"

	"clusterctl/components/autoscaler/build/1/scaling"
)

// local uses the power service of the local provider.
type local struct{ scaling.Local }

func (l local) State(ctx context.Context, m scaling.Machine) (State, error) {
	body, err := call(ctx, http.DefaultClient, http.MethodGet, l.Endpoint+"/hosts/"+m.Name)
	return State(body), err
}

func (l local) Start(ctx context.Context, m scaling.Machine) error {
	_, err := call(ctx, http.DefaultClient, http.MethodPost, l.Endpoint+"/hosts/"+m.Name+"/start")
	return err
}

func (l local) Stop(ctx context.Context, m scaling.Machine) error {
	_, err := call(ctx, http.DefaultClient, http.MethodPost, l.Endpoint+"/hosts/"+m.Name+"/stop")
	return err
}

// CanStart has nothing to check: a service that stops a host also starts it.
func (local) CanStart(context.Context, scaling.Machine) error { return nil }
