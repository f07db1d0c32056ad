package engine

import (
	"context"
	"errors"
	"fmt"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"clusterctl/phases/clients/kube"
	"clusterctl/phases/model/cluster"
	"clusterctl/provision/remedy"
)

// DeadWebhooks returns the webhooks that must allow what this program and the nodes change, and do not answer.
func (e *Env) DeadWebhooks(ctx context.Context) ([]kube.Webhook, error) {
	want, _ := Wants(e.Cluster, e.Runbook) // nodes and pods are looked at in any case
	return kube.DeadWebhooks(ctx, e.Kube, kube.AffectedResources(want))
}

// Refuses says what a webhook that does not answer keeps from happening.
func Refuses(w kube.Webhook) string {
	names := make([]string, len(w.Resources))
	for i, r := range w.Resources {
		names[i] = r.Resource
	}
	list := strings.Join(names, ", ")
	if last := len(names) - 1; last > 0 {
		list = strings.Join(names[:last], ", ") + " and " + names[last]
	}
	return fmt.Sprintf("webhook %s (%s %q) can block changes to %s; its backend (%s) is unavailable: %s",
		w.Name, w.Kind, w.Configuration, list, w.Server, w.Fault)
}

// Revive is what helps against it.
func Revive(c *cluster.Model, w kube.Webhook) *remedy.Repair {
	return remedy.Kubectl(remedy.Do("make the backend (%s) available again, or temporarily delete the webhook configuration", w.Server),
		c.Spec.Path, "delete", strings.ToLower(w.Kind), w.Configuration)
}

// blame adds to an error of the API server's own where the webhook is registered that it could not call: it names the
// webhook, and not the object.
func (e *Env) blame(ctx context.Context, err error) error {
	if !apierrors.IsInternalError(err) {
		return err
	}
	want, _ := Wants(e.Cluster, e.Runbook)
	failed, _ := kube.FailedWebhooks(ctx, e.Kube, kube.AffectedResources(want), err)
	for _, w := range failed {
		err = errors.Join(err, Revive(e.Cluster, w).For(fmt.Errorf("webhook %s is defined in %s %q", w.Name, w.Kind, w.Configuration)))
	}
	return err
}
