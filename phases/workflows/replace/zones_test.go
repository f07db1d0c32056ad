package replace

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"clusterctl/e2e/workflowtest"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/provision/cloud/layout"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// zonalFleet is a fleet whose machines are in zones. It forgets the zone of a deleted machine, as a cloud's state does.
type zonalFleet struct {
	*fleet
	zones   map[string]string
	drained []string // each drained worker with its zone and the zone of the temporary worker
}

func (f *zonalFleet) Inventory(_ context.Context, s *spec.Cluster) (inventory.Inventory, error) {
	machines, err := layout.Plan(s, layout.Seen{Zones: f.zones})
	places := map[string]inventory.Place{}
	for name, zone := range f.zones {
		places[name] = inventory.Place{ProviderID: name, Zone: zone}
	}
	return layout.Inventory(s, machines, layout.Outputs{Places: places}, layout.Login{}), err
}

func (f *zonalFleet) run(ctx context.Context, o session.Session, intent run.Intent, request Request) (*run.Result, error) {
	if name := request.Host; f.outdated[name] {
		f.drained = append(f.drained, strings.TrimPrefix(name, "dev-")+":"+f.zones[name]+f.zones["dev-web-4"])
	}
	delete(f.zones, request.Host)
	inv, err := f.Inventory(ctx, o.Spec)
	if err != nil {
		return nil, err
	}
	result, err := f.fleet.run(ctx, o, intent, request)
	for _, h := range inv.Hosts {
		f.zones[h.Name] = h.Place.Zone
	}
	maps.DeleteFunc(f.zones, func(name, _ string) bool { _, exists := f.outdated[name]; return !exists })
	return result, err
}

// The third zone was appended after web-3 was created, so the numbers of web-3 and web-4 do not select their zones.
func TestReplaceOutdatedSurgesInTheZoneOfEachWorker(t *testing.T) {
	o, _, plain := outdatedFleet(t)
	o.Spec.Spec.Provider.AWS.Zones, o.Spec.Spec.ControlPlane.Replicas = []string{"a", "b", "c"}, 1
	o.Spec.Spec.Workers = []spec.WorkerPool{{Name: "web", Replicas: 3}}
	before := map[string]string{"dev-cp-1": "a", "dev-web-1": "a", "dev-web-2": "b", "dev-web-3": "a"}
	for interrupt := range 7 {
		for _, created := range []bool{false, true} {
			*plain = fleet{outdated: map[string]bool{"dev-cp-1": false, "dev-web-1": true, "dev-web-2": true, "dev-web-3": true}, interrupt: interrupt, created: created}
			f := &zonalFleet{fleet: plain, zones: maps.Clone(before)}
			o.Provider = f
			_, err := rollWith(t.Context(), o, Roll{}, f.run)
			if interrupt > 0 && errors.Is(err, workflowtest.ErrNo) {
				_, err = rollWith(t.Context(), o, Roll{}, f.run)
			}
			if want := []string{"web-1:aa", "web-3:aa", "web-2:bb"}; err != nil || !slices.Equal(f.drained, want) || !maps.Equal(f.zones, before) {
				t.Errorf("run %d interrupted: drained %v, want %v; zones %v, runs %v, error %v", interrupt, f.drained, want, f.zones, f.runs, err)
			}
		}
	}
}
