package power

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/google"

	"clusterctl/components/autoscaler/build/1/scaling"
)

type gcp struct {
	scaling.GCP
	client *http.Client
}

// computeResource has the fields of an instance and of an operation that the switch reads.
type computeResource struct {
	Name, Status string
	Error        struct{ Errors []struct{ Message string } }
}

func newGCP(ctx context.Context, c scaling.GCP) Switch {
	return gcp{c, oauth2.NewClient(ctx, google.ComputeTokenSource(""))}
}

// inZone calls a path below the zone in a provider ID of the form gce://PROJECT/ZONE/NAME.
func (g gcp) inZone(ctx context.Context, m scaling.Machine, method, path string) (out computeResource, err error) {
	id := strings.Split(strings.TrimPrefix(m.ProviderID, "gce://"), "/")
	if len(id) != 3 {
		return out, fmt.Errorf("invalid provider ID %q", m.ProviderID)
	}
	body, err := call(ctx, g.client, method, fmt.Sprintf("%s/compute/v1/projects/%s/zones/%s/%s", g.Endpoint, id[0], id[1], path))
	if err == nil {
		err = json.Unmarshal(body, &out)
	}
	if err == nil && len(out.Error.Errors) > 0 {
		err = errors.New(out.Error.Errors[0].Message)
	}
	return out, err
}

func (g gcp) State(ctx context.Context, m scaling.Machine) (State, error) {
	instance, err := g.inZone(ctx, m, http.MethodGet, "instances/"+m.Name)
	switch instance.Status {
	case "RUNNING":
		return On, err
	case "TERMINATED", "STOPPED":
		return Off, err
	}
	return Changing, err
}

// Start waits for the operation, which is where a lack of capacity shows.
func (g gcp) Start(ctx context.Context, m scaling.Machine) error {
	operation, err := g.inZone(ctx, m, http.MethodPost, "instances/"+m.Name+"/start")
	if err != nil || operation.Status == "DONE" {
		return err
	}
	if operation, err = g.inZone(ctx, m, http.MethodPost, "operations/"+operation.Name+"/wait"); operation.Status == "DONE" {
		return err
	}
	return nil // The result is unknown, and the machine may well be starting.
}

// CanStart has nothing to check: one role permits the query, the start and the stop.
func (gcp) CanStart(context.Context, scaling.Machine) error { return nil }

// Stop discards local SSDs. Compute Engine refuses to stop an instance that has any unless the request decides that.
func (g gcp) Stop(ctx context.Context, m scaling.Machine) error {
	_, err := g.inZone(ctx, m, http.MethodPost, "instances/"+m.Name+"/stop?discardLocalSsd=true")
	return err
}
