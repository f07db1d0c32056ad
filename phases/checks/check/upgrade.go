package check

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	dto "github.com/prometheus/client_model/go"
	policyv1 "k8s.io/api/policy/v1"

	"clusterctl/phases/clients/drain"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/upgrade"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/fanout"
	"clusterctl/provision/inventory"
	"clusterctl/provision/timescale"
)

// ReadinessTimeout limits how long a check waits for the next response of the API.
const ReadinessTimeout = 30 * time.Second

// LookForUpgrade asks etcd and the API for what may stand in the way of an upgrade.
func LookForUpgrade(ctx context.Context, in Input) upgrade.Seen {
	e, parallel := in.Env, in.Parallel
	ctx, cancel := timescale.WithIdleTimeout(ctx, ReadinessTimeout)
	defer cancel()
	planes, members := e.Cluster.Inventory.ControlPlanes(), e.EtcdNames()
	if c := e.Cluster; c.Etcd.Members.Alive() > 0 && !c.Inventory.ExternalEtcd { // A host that has yet to join is no part of the quorum.
		members = slices.DeleteFunc(members, func(name string) bool { m, _ := c.Etcd.Members.Find(name, ""); return !m.Voter })
	}
	out := upgrade.Seen{Spec: e.Cluster.Spec.Path, Quota: e.Cluster.Spec.EtcdQuota(), Members: make([]upgrade.Member, len(members))}
	err := fanout.Each(ctx, parallel, members, func(i int, name string) error {
		st, err := e.EtcdMember(ctx, name)
		out.Members[i] = upgrade.Member{Host: name, Size: st.DBSize, Alarms: st.Errors, Err: err}
		if e.Cluster.Inventory.ExternalEtcd {
			out.Members[i].Size = 0 // its quota is not the spec's
		}
		return nil
	})
	apis := make([][]upgrade.API, len(planes))
	if err == nil {
		err = fanout.Each(ctx, parallel, planes, func(i int, h inventory.Host) (err error) {
			if apis[i], err = deprecated(ctx, e, h.Name); err != nil && e.Serving(ctx, h.Name) != nil {
				return nil // Other checks report this server.
			}
			return err
		})
	}
	if err == nil {
		var all []policyv1.PodDisruptionBudget
		if all, err = drain.Budgets(ctx, e.Kube); err == nil {
			out.Budgets, err = drainOptions(in).Blocking(ctx, e.Kube, all)
		}
	}
	if err == nil {
		out.Custom, err = customAPIs(ctx, e.Kube)
	}
	out.Silent = err
	out.APIs = slices.Concat(apis...)
	slices.SortFunc(out.APIs, func(a, b upgrade.API) int {
		return strings.Compare(a.Group+a.Version+a.Resource, b.Group+b.Version+b.Resource)
	})
	out.APIs = slices.Compact(out.APIs)
	return out
}

func customAPIs(ctx context.Context, api *kube.Client) ([]upgrade.CustomAPI, error) {
	list, err := api.CustomAPIs(ctx)
	var out []upgrade.CustomAPI
	for _, a := range list {
		out = append(out, upgrade.CustomAPI(a))
	}
	return out, err
}

// deprecatedMetric is one for each deprecated API that was asked for since the server started
// (Kubernetes, "Kubernetes Deprecation Policy", REST resources).
const deprecatedMetric = "apiserver_requested_deprecated_apis"

// deprecated asks one API server which deprecated APIs somebody uses. Each server knows only what
// it was asked itself.
func deprecated(ctx context.Context, e *engine.Env, name string) ([]upgrade.API, error) {
	api, err := e.ApiOn(name)
	if err != nil {
		return nil, err
	}
	text, err := api.Discovery().RESTClient().Get().AbsPath("/metrics").DoRaw(ctx)
	if err != nil {
		return nil, fmt.Errorf("cannot query the API server on %s: %w", name, err)
	}
	return deprecatedAPIs(text)
}

// deprecatedAPIs reads the metric out of all others, which are thousands of lines.
func deprecatedAPIs(text []byte) ([]upgrade.API, error) {
	families, err := parseMetrics(text, deprecatedMetric)
	if err != nil {
		return nil, fmt.Errorf("the API server returned an invalid %s metric: %w", deprecatedMetric, err)
	}
	var out []upgrade.API
	for _, m := range families[deprecatedMetric].GetMetric() {
		out = append(out, upgrade.API{Group: label(m, "group"), Version: label(m, "version"), Resource: label(m, "resource"), Removed: label(m, "removed_release")})
	}
	return out, nil
}

func label(m *dto.Metric, name string) string {
	for _, l := range m.GetLabel() {
		if l.GetName() == name {
			return l.GetValue()
		}
	}
	return ""
}

// upgradeReadiness reports what would block or disrupt a move to another Kubernetes version.
func upgradeReadiness(ctx context.Context, in Input) ([]finding.Finding, error) {
	stored, _, err := in.State.Secrets()
	if err != nil {
		return nil, err
	}
	seen := LookForUpgrade(ctx, in)
	if stored != nil {
		if seen.Ending, err = Ending(in.Cluster, stored, time.Now()); err != nil {
			return nil, err
		}
	}
	return upgrade.Check(in.Path.Stops[0], seen), nil
}
