package cloud

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"clusterctl/provision"
	"clusterctl/provision/cloud/layout"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

var _ provision.ReplacementChecker = (*Provider)(nil)

// CheckReplacement runs the cloud's preflight checks as if the host had been deleted.
func (p *Provider) CheckReplacement(ctx context.Context, s *spec.Cluster, host string) ([]string, error) {
	k, err := p.read(ctx, s)
	if err != nil {
		return nil, err
	}
	k.cluster.Replacing = host
	reported := len(p.notes)
	err = p.preflight(ctx, k.kind, k.cluster)
	return p.notes[reported:], err
}

// preflight runs the cloud's own checks for the machines of c that do not exist. If the checks cannot run, the plan
// says so: the plugin has more ways to connect, and reports its own error if it fails too.
func (p *Provider) preflight(ctx context.Context, kd kind, c layout.Cluster) error {
	if kd.preflight == nil {
		return nil
	}
	c.Notes = &p.notes
	problems, err := kd.preflight(ctx, c, p.getenv)
	if err != nil {
		c.Note(fmt.Sprintf("the %s preflight checks were skipped: %v", kd.name, err))
		return ctx.Err()
	}
	if len(problems) > 0 {
		return remedy.Refuse("%s preflight checks failed:\n  %s", kd.name, strings.Join(problems, "\n  "))
	}
	return nil
}

// place chooses physical hosts for new machines. If the cloud cannot be queried, it places the machines itself; the plan
// has then reported that the preflight checks were skipped.
func (p *Provider) place(ctx context.Context, k *known) error {
	if k.kind.placement == nil {
		return nil
	}
	var err error
	if k.cluster.Placement, err = k.kind.placement(ctx, k.cluster, p.getenv); err != nil {
		p.opts.Log.Warn("cannot choose physical hosts for the new machines", "error", err)
	}
	return ctx.Err()
}

// getenv reads the environment that plugins receive.
func (p *Provider) getenv(name string) string {
	for _, entry := range slices.Backward(p.opts.Env) {
		if value, ok := strings.CutPrefix(entry, name+"="); ok {
			return value
		}
	}
	return os.Getenv(name)
}
