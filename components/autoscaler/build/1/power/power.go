// Package power starts and stops machines.
package power

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"

	"k8s.io/client-go/util/flowcontrol"

	"clusterctl/components/autoscaler/build/1/scaling"
)

// State is the power state of a machine.
type State string

// Values of State.
const (
	On       State = "on"
	Off      State = "off"
	Changing State = "changing"
)

// Switch controls the machines of one provider. Start and Stop may return before the state has changed.
type Switch interface {
	State(context.Context, scaling.Machine) (State, error)
	Start(context.Context, scaling.Machine) error
	Stop(context.Context, scaling.Machine) error
	// CanStart checks the program or the permission that Start needs.
	CanStart(context.Context, scaling.Machine) error
}

// Limit lets all machines together be queried five times a second. A query precedes every other call.
func Limit(s Switch) Switch { return limited{s, flowcontrol.NewTokenBucketRateLimiter(5, 20)} }

type limited struct {
	Switch
	rate flowcontrol.RateLimiter
}

func (l limited) State(ctx context.Context, m scaling.Machine) (State, error) {
	if err := l.rate.Wait(ctx); err != nil {
		return Changing, err
	}
	return l.Switch.State(ctx, m)
}

// New returns the switch of the configured provider.
func New(ctx context.Context, c scaling.Config) (Switch, error) {
	switch {
	case c.AWS != nil:
		return newAWS(ctx, *c.AWS)
	case c.GCP != nil:
		return newGCP(ctx, *c.GCP), nil
	case c.VSphere != nil:
		return &vsphere{VSphere: *c.VSphere}, nil
	case c.Local != nil:
		return local{*c.Local}, nil
	}
	return commands{}, nil
}

// Request starts or stops a machine if it is in the opposite state. It returns the state before the request.
func Request(ctx context.Context, s Switch, m scaling.Machine, want State) (State, error) {
	state, err := s.State(ctx, m)
	switch {
	case err != nil || state == want || state == Changing:
		return state, err
	case want == On:
		return state, s.Start(ctx, m)
	}
	return state, s.Stop(ctx, m)
}

// call sends a request without a body, and returns the body of a successful response.
func call(ctx context.Context, client *http.Client, method, url string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, method, url, nil)
	if err != nil {
		return nil, err
	}
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(response.Body, 1<<20))
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", response.Status, oneLine(body))
	}
	return body, err
}

func oneLine(output []byte) string {
	return fmt.Sprintf("%.300s", strings.Join(strings.Fields(string(output)), " "))
}
