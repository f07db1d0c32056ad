package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"

	"clusterctl/components/bundle"
	"clusterctl/e2e/tenant"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

// peerWorkloads is a format string for the number of nodes and an image.
//
//go:embed peer.yaml
var peerWorkloads string

// peer is a running cluster of one of the compared tools. Everything else about an upgrade is the same for both.
type peer struct {
	inventory      inventory.Inventory
	hosts          *host.Pool
	kubeconfig     string
	stage, upgrade func(context.Context) error // stage puts the next version's files on the hosts
	kubectl        func(ctx context.Context, args ...string) error
}

func (p peer) nodes() []inventory.Host {
	return slices.Concat(p.inventory.Workers(), p.inventory.ControlPlanes())
}

// upgradeWithWorkloads times an upgrade until the workloads are ready again. It fails unless every node was drained.
func (b *bench) upgradeWithWorkloads(ctx context.Context, into samples, p peer) error {
	if err := b.deployWorkloads(ctx, p); err != nil {
		return err
	}
	if err := p.stage(ctx); err != nil {
		return err
	}
	api, stop, err := b.behindHAProxy(ctx, p.kubeconfig, p.inventory.ControlPlanes())
	if err != nil {
		return err
	}
	defer stop()
	before, err := workloadPods(ctx, api)
	if err != nil {
		return err
	}
	if len(before) != len(p.nodes()) {
		return fmt.Errorf("the workloads run on %d of %d nodes", len(before), len(p.nodes()))
	}
	err = into.cost(ctx, minorUpgrade, api, func(ctx context.Context) error {
		return inOrder(func() error { return p.upgrade(ctx) }, func() error { return p.awaitWorkloads(ctx) })
	})
	if err != nil {
		return err
	}
	after, err := workloadPods(ctx, api)
	for node, uids := range after {
		if slices.ContainsFunc(uids, func(uid types.UID) bool { return slices.Contains(before[node], uid) }) {
			return fmt.Errorf("the upgrade did not drain %s", node)
		}
	}
	return err
}

// deployWorkloads creates the tenant on the workers and one control plane, and a Deployment with a replica on every node.
func (b *bench) deployWorkloads(ctx context.Context, p peer) error {
	former, err := bundle.Open(filepath.Join(b.cache, "bundles"), formerVersion, "linux", "amd64")
	if err != nil {
		return err
	}
	etcd, hasEtcd := former.Artifact("etcd")
	pause, hasPause := former.Artifact("pause-image")
	if !hasEtcd || !hasPause {
		return errors.New("the bundle lacks etcd or the pause image; run: make former-bundle")
	}
	values := tenant.Values{Dir: "/var/lib/tenant"}
	for i := range values.Nodes {
		values.Nodes[i] = p.nodes()[i].Name
	}
	manifest, err := values.Manifest()
	if err != nil {
		return err
	}
	path := filepath.Join(b.work, "workloads.yaml")
	return inOrder(
		func() error { return values.PrepareNodes(ctx, former.Path(etcd), p.hosts) },
		func() error {
			return os.WriteFile(path, fmt.Appendf(manifest, "\n---\n"+peerWorkloads, len(p.nodes()), pause.Reference), 0o600)
		},
		func() error { return p.kubectl(ctx, "apply", "--validate=false", "--filename", path) },
		func() error { return p.awaitWorkloads(ctx) },
	)
}

func (p peer) awaitWorkloads(ctx context.Context) error {
	return errors.Join(p.kubectl(ctx, "rollout", "status", tenant.StatefulSet, "--timeout=3m"), p.kubectl(ctx, "rollout", "status", "deployment/web", "--timeout=3m"))
}

// workloadPods returns the pods of the workloads, by node.
func workloadPods(ctx context.Context, api kubernetes.Interface) (map[string][]types.UID, error) {
	pods, err := api.CoreV1().Pods("default").List(ctx, metav1.ListOptions{LabelSelector: "app in (tenant, web)"})
	if err != nil {
		return nil, err
	}
	out := map[string][]types.UID{}
	for _, pod := range pods.Items {
		out[pod.Spec.NodeName] = append(out[pod.Spec.NodeName], pod.UID)
	}
	return out, nil
}
