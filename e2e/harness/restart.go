package harness

import (
	"context"
	"testing"
	"time"

	"clusterctl/e2e/load"
	"clusterctl/provision/local"
)

// RestartMachines starts these machines whenever they have stopped, until the test ends. A container ends when it reboots.
func (r *Rack) RestartMachines(t *testing.T, names ...string) {
	stop := load.Every(t.Context(), time.Second, func(context.Context) {
		for _, name := range names {
			if err := local.New(r.Options).PowerOn(context.WithoutCancel(t.Context()), &r.Layout, name); err != nil {
				t.Errorf("cannot start %s: %v", name, err)
			}
		}
	})
	t.Cleanup(func() { stop() })
}
