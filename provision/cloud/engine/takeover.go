package engine

import (
	"context"
	"errors"
	"strings"

	"github.com/pulumi/pulumi/sdk/v3/go/auto/optrefresh"
	"github.com/pulumi/pulumi/sdk/v3/go/common/apitype"
	"github.com/pulumi/pulumi/sdk/v3/go/common/resource"
	"github.com/pulumi/pulumi/sdk/v3/go/common/tokens"

	"clusterctl/provision/remedy"
)

// TakeOver puts things that are in the cloud (their types, names and ids) into the state, so that Destroy
// deletes them with the rest. The engine's own import wants a plugin for the program's language.
func (e *Engine) TakeOver(ctx context.Context, things []Thing) error {
	s, ok, err := e.present(ctx)
	if err != nil || !ok {
		return err
	}
	if err := e.clearDeadLock(ctx, &s); err != nil {
		return err
	}
	var urns []string
	err = e.edit(ctx, s, func(d *apitype.DeploymentV3) (changed bool, err error) {
		urns, err = e.add(d, things)
		return true, err
	})
	if err != nil {
		return err
	}
	// The rest of what is known of them comes from the cloud; what is there no more leaves the state.
	w := watch(nil)
	_, err = s.Refresh(ctx, optrefresh.Target(urns), optrefresh.EventStreams(w.events), optrefresh.SuppressOutputs(), optrefresh.SuppressProgress())
	_, problems := w.close()
	return interrupted(ctx, e.explain("cannot look up leftover cloud resources", err, problems))
}

// add puts things into a state, and gives their URNs. They are where the cluster is, whatever the
// environment says.
func (e *Engine) add(d *apitype.DeploymentV3, things []Thing) (urns []string, err error) {
	var provider string
	for _, r := range d.Resources {
		if strings.HasPrefix(string(r.Type), "pulumi:providers:") {
			provider = string(r.URN) + resource.URNNameDelimiter + string(r.ID)
		}
	}
	if provider == "" {
		return nil, remedy.With(errors.New("cannot delete the leftover cloud resources: the cluster state has no cloud provider settings"),
			remedy.Do("delete the leftover resources in the cloud console, and run the same command again"))
	}
	for _, t := range things {
		urn := resource.NewURN(tokens.QName(e.o.Stack), project, "", tokens.Type(t.Type), t.Name)
		d.Resources = append(d.Resources, apitype.ResourceV3{URN: urn, Custom: true, ID: resource.ID(t.ID), Type: tokens.Type(t.Type), Provider: provider})
		urns = append(urns, string(urn))
	}
	return urns, nil
}
