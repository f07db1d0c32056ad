package adoption

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components/kubernetes"
	"clusterctl/components/resource"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/engine"
	"clusterctl/phases/engine/disruption"
	"clusterctl/phases/model/kubeadm"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/host"
)

// createdObjects returns the objects that clusterctl has created for itself.
func createdObjects(ctx context.Context, e *engine.Env) (out []resource.Manifest, err error) {
	bindings, err := kubernetes.Objects()
	if err != nil {
		return nil, err
	}
	metrics, err := kubernetes.MetricsObjects(e.Cluster.Spec, e.Cluster.Inventory)
	if err != nil {
		return nil, err
	}
	identity, err := e.Cluster.NodeIdentity()
	if err != nil {
		return nil, err
	}
	for _, r := range slices.Concat(metrics, identity, bindings) {
		m := r.(resource.Manifest)
		if created, err := e.Kube.Created(ctx, m); err != nil {
			return nil, fmt.Errorf("cannot inspect %s: %w", m.Title(), err)
		} else if created {
			out = append(out, m)
		}
	}
	return out, nil
}

// noteCreatedObjects adds the objects that a rollback deletes to its plan.
func noteCreatedObjects(ctx context.Context, r *run.Run) (_ []finding.Finding, err error) {
	var created []resource.Manifest
	if r.Observed.APIError == nil {
		created, err = createdObjects(ctx, r.Env)
	}
	var titles []string
	for _, m := range created {
		titles = append(titles, m.Title())
	}
	if len(titles) > 0 {
		r.Notef("the rollback deletes these objects, which clusterctl has created: %s", strings.Join(titles, ", "))
	}
	return nil, err
}

// releaseAPI removes what clusterctl added to the cluster's data for itself. The objects of the spec's add-ons stay.
func releaseAPI(ctx context.Context, e *engine.Env) error {
	c := e.Cluster
	if err := errors.Join(e.Guard.Finish(ctx, "verify"), e.BreakGlass()); err != nil { // The run deletes its own role binding.
		return err
	}
	for _, h := range c.Inventory.Nodes() {
		if err := e.Kube.DisownNode(ctx, h.Name, func(n *corev1.Node, owned []string) {
			kubeadm.RestoreNode(n, owned, kubernetes.Node(c.Node(h)).(resource.Node), *c.Adoption)
		}); err != nil {
			return err
		}
	}
	created, err := createdObjects(ctx, e)
	if err != nil {
		return err
	}
	for _, b := range created {
		object := b.Object
		if err := e.Kube.RemoveLeftover(ctx, resource.Leftover{APIVersion: object.GetAPIVersion(), Kind: object.GetKind(), Namespace: object.GetNamespace(), Name: object.GetName()}); err != nil {
			return fmt.Errorf("cannot delete %s: %w", b.Title(), err)
		}
	}
	if external := c.Spec.Spec.Etcd.External; external != nil {
		dial, cred, err := e.EtcdOn(e.EtcdNames()[0])
		if err == nil {
			err = etcdapi.ReleaseShare(ctx, dial, cred, external.Prefix, c.Secrets.ClusterUID())
		}
		if err != nil {
			return fmt.Errorf("cannot release key prefix %s in the external etcd: %w", external.Prefix, err)
		}
	}
	if err := e.Kube.RemoveLeftover(ctx, resource.Leftover{APIVersion: "v1", Kind: "ConfigMap", Namespace: metav1.NamespaceSystem, Name: disruption.ConfigMap}); err != nil {
		return fmt.Errorf("cannot delete the ConfigMap %s: %w", disruption.ConfigMap, err)
	}
	return e.Kube.RemoveRecord(ctx)
}

// removeUnusedState ends a rollback whose state has only keys: the adoption was interrupted before it changed a host, or
// the rollback while it deleted the state. It refuses if any host has clusterctl's identity.
func removeUnusedState(ctx context.Context, s session.Session) (backups string, err error) {
	inv, err := s.Inventory(ctx)
	if err != nil {
		return "", err
	}
	err = s.EachHost(ctx, inv.Hosts, func(_ int, h host.Host) error {
		seen, err := observe.Whose(ctx, h)
		if err == nil && (seen.IdentityText != "" || len(seen.Traces) > 0) {
			return requireStage(s, state.Identity{}, "roll back the adoption")
		}
		return err
	})
	if err != nil {
		return "", err
	}
	err = s.Exclusively(ctx, session.LockRequest{}, func(context.Context, *session.Locked) (err error) {
		backups, err = removeState(s.State)
		return err
	})
	return backups, err
}

// removeState deletes the state, and returns the directory to which it has moved the backups, or "".
func removeState(dir *state.Dir) (backups string, err error) {
	if backups, err = dir.SetBackupsAside(time.Now()); err != nil {
		return "", err
	}
	return backups, dir.Remove()
}
