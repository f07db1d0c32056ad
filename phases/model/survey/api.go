package survey

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components/resource"
	"clusterctl/phases/clients/helm"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/model/cluster"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// apiTimeout limits how long a survey waits for the next response of the API.
const apiTimeout = 20 * time.Second

// observeAPI collects the facts of API objects. If the API is down, the objects are unknown; if etcd has no data yet, they
// are absent. The survey switches to break-glass credentials unless the API has accepted the regular ones.
func (s *survey) observeAPI(ctx context.Context, want []resource.Resource) error {
	out := &s.snapshot
	runs, err := cluster.APIServerRuns(s.Cluster, out.Facts), errors.New("no API server is running")
	switch {
	case runs && out.NothingServes && s.Cluster.HasNamesake(*out):
		err = errors.New("the hosts have other keys than the cluster state")
	case runs && out.NothingServes: // Every query would time out.
		err = errors.New("etcd has no quorum")
	case runs:
		err = s.queryAPI(ctx, want)
	case slices.ContainsFunc(s.Cluster.Inventory.ControlPlanes(), func(h inventory.Host) bool { return out.Errors[h.Name] != nil }):
		err = errors.New("every control-plane host is either unreachable or not running an API server")
	}
	if err == nil || ctx.Err() != nil {
		return ctx.Err()
	}
	unsigned := s.BreakGlass() // An external CA may be unreachable.
	if apierrors.IsForbidden(err) {
		if unsigned != nil {
			return unsigned
		}
		err = s.queryAPI(ctx, want)
	}
	if _, invalid := errors.AsType[*remedy.RefusedError](err); invalid || err == nil {
		return cmp.Or(err, ctx.Err())
	}
	exists := runs || s.mayHaveData()
	want, invalid := s.planCharts(ctx, helm.Target{Unreachable: exists}, want)
	if invalid != nil || !exists {
		return cmp.Or(invalid, ctx.Err())
	}
	out.APIError = err
	if _, silent := errors.AsType[net.Error](err); silent || !runs || out.NothingServes {
		out.APIError = fmt.Errorf("the Kubernetes API is unavailable: %w", err)
	}
	for _, w := range want {
		switch w.(type) {
		case resource.Manifest, resource.Node, resource.Scheduling, resource.Release, resource.Hook, resource.ProxyPod, resource.Leftover:
			out.Facts[w.Key()] = resource.Unknown("the API is unreachable")
		}
	}
	return nil
}

func (s *survey) queryAPI(ctx context.Context, want []resource.Resource) error {
	want, err := s.planCharts(ctx, helm.Target{API: s.Kube}, want)
	if err != nil {
		return err
	}
	brief, cancel := timescale.WithIdleTimeout(ctx, apiTimeout)
	defer cancel()
	var nodes *corev1.NodeList
	var dead []kube.Webhook
	var displaced map[string]kube.Displacement
	var others errgroup.Group
	if s.Cluster.Running.Of("kubelet") != "" {
		others.Go(func() (err error) {
			if nodes, err = s.Kube.CoreV1().Nodes().List(brief, metav1.ListOptions{}); err != nil {
				nodes = nil
				return err
			}
			displaced, err = kube.Displacements(brief, s.Kube, nodes.Items, wantedNodes(want))
			return err
		})
		others.Go(func() error { return s.findPlaneWorkloads(brief) })
	}
	others.Go(func() (err error) {
		dead, err = kube.DeadWebhooks(brief, s.Kube, kube.AffectedResources(want))
		return err
	})
	others.Go(func() (err error) {
		s.snapshot.MissingRBAC, err = s.Kube.MissingDefaultRBAC(brief)
		return err
	})
	if namespace, name, ok := strings.Cut(s.Cluster.Spec.Spec.Network.Agent(), "/"); ok {
		others.Go(func() error {
			d, err := s.Kube.AppsV1().DaemonSets(namespace).Get(brief, name, metav1.GetOptions{})
			if err == nil {
				s.snapshot.Agent, s.snapshot.AgentHeld = &d.Status, kube.Held(d)
			}
			return kube.Deleted(err)
		})
	}
	read := s.Kube.Facts
	if s.Partial {
		read = s.Kube.WantedFacts
	}
	facts, err := read(brief, want)
	if err == nil {
		err = helm.PlanRemovals(brief, s.Kube, facts, s.Cluster.Purge)
	}
	othersErr := others.Wait()
	if err != nil {
		return err
	}
	maps.Copy(s.snapshot.Facts, facts)
	s.snapshot.Nodes, s.snapshot.Dead, s.snapshot.Displaced = nodes, dead, displaced
	return othersErr
}

// findPlaneWorkloads lists pods only on the control planes that may need a drain.
func (s *survey) findPlaneWorkloads(ctx context.Context) error {
	for _, h := range s.Cluster.Inventory.ControlPlanes() {
		if s.snapshot.PlanesRunWorkloads || !s.Cluster.KubeletDisruptsPods(h) {
			continue
		}
		pods, err := kube.NodePods(ctx, s.Kube, h.Name)
		if err != nil {
			return err
		}
		s.snapshot.PlanesRunWorkloads = slices.ContainsFunc(pods, func(p corev1.Pod) bool { return s.Cluster.IsWorkload(&p) })
	}
	return nil
}

func wantedNodes(want []resource.Resource) []resource.Node {
	var out []resource.Node
	for _, r := range want {
		if n, ok := r.(resource.Node); ok {
			out = append(out, n)
		}
	}
	return out
}
