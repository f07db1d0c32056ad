package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components"
	"clusterctl/components/bundle"
	"clusterctl/components/resource"
	"clusterctl/phases/apply"
	"clusterctl/phases/cluster"
	"clusterctl/phases/etcdapi"
	"clusterctl/phases/helm"
	"clusterctl/phases/kube"
	"clusterctl/phases/observe"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// Observe asks every host once, all at the same time, and then, where an API server runs, the
// API. Hosts in absent do not exist or do not run yet and are not asked. The settings of the
// cluster's components follow what the hosts report; where that changes which programs are wanted,
// hosts are asked again, for those.
func Observe(ctx context.Context, e *Env, absent map[string]bool, parallel int) (cluster.Observed, error) {
	e.Cluster.Rendered = nil
	warming, stop := context.WithCancel(ctx)
	defer stop()
	members := e.warmUp(warming, absent)
	out, objects, err := askHosts(ctx, e, absent, parallel)
	if err != nil {
		return out, err
	}
	more, err := e.complete(e.Cluster.Release.Kubernetes, e.Cluster.Programs)
	if err != nil {
		return out, err
	}
	changed, err := e.emulate()
	if (more || changed) && err == nil {
		out, objects, err = askHosts(ctx, e, absent, parallel)
	}
	if err != nil {
		return out, err
	}
	if cluster.Runs(e.Cluster, out.Facts, "kube-apiserver.service") {
		go e.Kube.Preload() // not awaited: without a quorum, the API is not queried
	}
	lost, err := observeEtcd(ctx, e, &out, members)
	if err != nil {
		return out, err
	}
	out.EtcdDown = lost
	if err := observeAPI(ctx, e, &out, objects, lost); err != nil {
		return out, err
	}
	e.Cluster.Learn(out)
	if err := e.Cluster.NameImages(); err != nil {
		return out, err
	}
	recheckRecords(e.Cluster, out)
	return out, nil
}

// askHosts asks every host; objects is what the API knows.
func askHosts(ctx context.Context, e *Env, absent map[string]bool, parallel int) (out cluster.Observed, objects []resource.Resource, err error) {
	out = cluster.Observed{Reports: map[string]observe.Report{}, Errors: map[string]error{}, Away: map[string]error{}}
	wants, err := Wants(e.Cluster, e.Runbook, nil)
	if err != nil {
		return out, nil, err
	}
	out.Facts = make(resource.Facts, len(wants)) // of a thousand hosts: it does not grow on the way
	byHost := map[string][]resource.Resource{}
	for _, w := range slices.Concat(wants, cluster.DataOf(e.Cluster), cluster.Dropped(e.Cluster), cluster.Disabled(e.Cluster)) {
		where := w.Key().Host
		if w.Key().Kind == resource.KindSchedule {
			where = "" // the API knows
		}
		byHost[where] = append(byHost[where], w)
	}
	var programs []string
	for _, r := range e.Cluster.Spec.Spec.RuntimeClasses {
		programs = append(programs, r.Program())
	}
	var mu sync.Mutex
	err = fanout.Each(ctx, parallel, e.Cluster.ToObserve(absent), func(_ int, h inventory.Host) error {
		handle, err := e.Hosts.Get(h.Name)
		if err != nil {
			return err
		}
		facts, report, err := observe.Host(ctx, handle, byHost[h.Name], true, programs...)
		_, stays := e.Cluster.Inventory.Get(h.Name)
		if err == nil && !stays {
			err = e.Cluster.Succeeded(h, report.Evidence)
		}
		mu.Lock()
		defer mu.Unlock()
		if err != nil && !stays && (!refused(err) || e.Cluster.Spec.Spec.Provider.MakesHosts()) { // whose machine is deleted
			out.Away[h.Name] = err
			return nil
		}
		if err != nil {
			out.Errors[h.Name] = err
			for _, w := range byHost[h.Name] {
				out.Facts[w.Key()] = resource.Unknown("the host could not be reached")
			}
			return nil
		}
		for k, v := range facts {
			out.Facts[k] = v
		}
		out.Reports[h.Name] = report
		return nil
	})
	if err != nil || ctx.Err() != nil {
		return out, nil, errors.Join(err, ctx.Err())
	}
	e.Cluster.Facts, e.Cluster.Running, e.Cluster.Emulating = map[string]components.HostFacts{}, cluster.Versions{}, cluster.Versions{}
	e.Cluster.Pinning, e.Cluster.Services, e.Cluster.Pods, e.Cluster.Domain, e.Cluster.Enforced = map[string]string{}, "", "", "", false
	e.Cluster.NodeMask, e.Cluster.Issuers = 0, nil
	for name, r := range out.Reports {
		e.Cluster.Facts[name], e.Cluster.Running[name], e.Cluster.Emulating[name] = r.Facts(), r.Running, r.Emulating
		e.Cluster.Pinning[name], e.Cluster.Enforced = r.Pinning, e.Cluster.Enforced || r.Enforces
		e.Cluster.Services, e.Cluster.Pods = cmp.Or(r.Services, e.Cluster.Services), cmp.Or(r.Pods, e.Cluster.Pods)
		e.Cluster.Issuers = append(e.Cluster.Issuers, r.Issuer)
		e.Cluster.Domain, e.Cluster.NodeMask = cmp.Or(r.Domain, e.Cluster.Domain), max(r.NodeMask, e.Cluster.NodeMask)
	}
	return out, byHost[""], nil
}

// refused reports whether a host lacks nothing but a login for us.
func refused(err error) bool {
	away, ok := errors.AsType[*host.UnreachableError](err)
	return ok && away.Refused
}

// observeAPI asks the API for its objects. Where it does not answer, and is brought up by the phases before those
// that need it, they are unknown; before etcd has any data there are none. Where it does not let this program in, or nobody
// knows whether it will, the run breaks the glass.
// Without a quorum of etcd, where lost is set, it would be asked in vain until the time is over.
func observeAPI(ctx context.Context, e *Env, out *cluster.Observed, want []resource.Resource, lost bool) error {
	runs, err := cluster.Runs(e.Cluster, out.Facts, "kube-apiserver.service"), errors.New("no API server is running")
	switch {
	case runs && lost:
		err = errors.New("etcd has no quorum")
	case runs:
		err = askAPI(ctx, e, out, want)
	case slices.ContainsFunc(e.Cluster.Inventory.ControlPlanes(), func(h inventory.Host) bool { return out.Errors[h.Name] != nil }):
		err = errors.New("every control-plane host is either unreachable or not running an API server")
	}
	if err == nil || ctx.Err() != nil {
		return ctx.Err()
	}
	broken := e.breakGlass() // an authority whose key is remote may be out of reach
	if apierrors.IsForbidden(err) {
		if broken != nil {
			return broken
		}
		err = askAPI(ctx, e, out, want)
	}
	if _, invalid := errors.AsType[*remedy.RefusedError](err); invalid || err == nil {
		return cmp.Or(err, ctx.Err())
	}
	exists := runs || founded(e.Cluster, *out)
	want, invalid := e.planCharts(ctx, helm.Target{Unreachable: exists}, out, want)
	if invalid != nil || !exists {
		return cmp.Or(invalid, ctx.Err())
	}
	out.APIError = err
	if _, silent := errors.AsType[net.Error](err); silent || !runs || lost {
		out.APIError = fmt.Errorf("the Kubernetes API is unavailable: %w", err)
	}
	for _, w := range want {
		switch w.(type) {
		case resource.Manifest, resource.Node, resource.Scheduling, resource.Release, resource.Hook:
			out.Facts[w.Key()] = resource.Unknown("the API is unreachable")
		}
	}
	return nil
}

func askAPI(ctx context.Context, e *Env, out *cluster.Observed, want []resource.Resource) error {
	want, err := e.planCharts(ctx, helm.Target{API: e.Kube}, out, want)
	if err != nil {
		return err
	}
	const limit = 20 * time.Second
	brief, cancel := timescale.WithTimeout(ctx, limit)
	defer cancel()
	var nodes *corev1.NodeList
	var dead []kube.Webhook
	var others errgroup.Group
	if e.Cluster.Running.Of("kubelet") != "" {
		others.Go(func() (err error) {
			if nodes, err = e.Kube.CoreV1().Nodes().List(brief, metav1.ListOptions{}); err != nil {
				nodes = nil
			}
			return err
		})
	}
	others.Go(func() (err error) {
		dead, err = kube.DeadWebhooks(brief, e.Kube, touched(want))
		return err
	})
	facts, err := e.Kube.Facts(brief, want)
	if err == nil {
		err = helm.PlanRemovals(e.Kube, facts, e.Cluster.Purge)
	}
	othersErr := others.Wait()
	if err != nil {
		return err
	}
	maps.Copy(out.Facts, facts)
	out.Nodes, out.Dead = nodes, dead
	return othersErr
}

// founded reports whether etcd may have data: a host where a member may be has some, or does not say. An external one
// has some when anything runs that began after it.
func founded(c *cluster.Cluster, out cluster.Observed) bool {
	if c.Inventory.ExternalEtcd {
		return !c.Running.None()
	}
	return slices.ContainsFunc(c.Known().MayHoldEtcd(), func(h inventory.Host) bool {
		data, seen := out.Facts[resource.Aside{Host: h.Name}.Key()]
		return out.Errors[h.Name] != nil || seen && data != resource.Gone()
	})
}

// Remember has hosts write down the digests of artifacts that had to be read and are right: after
// a reboot, once.
func Remember(ctx context.Context, e *Env, facts resource.Facts, parallel int) error {
	read := map[resource.Key]string{} // their digests
	for k, f := range facts {
		if f.Detail == observe.Unremembered {
			read[k] = f.Digest
		}
	}
	if len(read) == 0 {
		return nil
	}
	wants, err := Wants(e.Cluster, e.Runbook, e.Skip)
	if err != nil {
		return err
	}
	right := map[string][]resource.Artifact{}
	for _, w := range wants {
		a, ok := w.(resource.Artifact)
		if ok && read[w.Key()] == w.Digest() {
			right[a.Host] = append(right[a.Host], a)
		}
	}
	return fanout.Each(ctx, parallel, slices.Sorted(maps.Keys(right)), func(_ int, name string) error {
		h, err := e.Hosts.Get(name)
		if err != nil {
			return err
		}
		return apply.Remember(ctx, h, right[name])
	})
}

// observeEtcd asks etcd for its members where one runs, and they stay. A list that cannot be had is brought back
// by the phase etcd. Members that refuse each other never get as far as to run.
// For a restore nothing counts but lost: that the members have no quorum.
func observeEtcd(ctx context.Context, e *Env, out *cluster.Observed, early <-chan etcdapi.Members) (lost bool, err error) {
	e.Cluster.Members, e.Cluster.Leader, e.Cluster.Expired = nil, "", false
	runs := cluster.Runs(e.Cluster, out.Facts, "etcd.service") || moves(e.Cluster, *out)
	if e.Cluster.Inventory.ExternalEtcd || !runs && !founded(e.Cluster, *out) {
		return false, nil
	}
	list, err := etcdapi.Members(nil), errors.New("no etcd member is running")
	if runs {
		etcd := e.Etcd()
		list, err = listMembers(ctx, func(ctx context.Context) (etcdapi.Members, error) { return etcd.List(ctx, EtcdPatience) }, early)
	}
	if e.Cluster.Restore != nil {
		return list.Lost(), ctx.Err()
	}
	if err != nil {
		if runs {
			out.EtcdError = err
		}
		ends, cred := e.etcdEnds()
		var probe sync.WaitGroup
		probe.Go(func() { lost = !e.anyServing(ctx) })
		e.Cluster.Expired = etcdapi.Expired(ctx, ends, cred)
		probe.Wait()
		return lost, ctx.Err()
	}
	e.Cluster.Members = list
	if leader, ok := list.Leader(); ok {
		e.Cluster.Leader = leader.Name
	}
	return list.Lost(), nil
}

// moves reports whether a host has data of etcd that is to run none: its member may be at work still.
func moves(c *cluster.Cluster, out cluster.Observed) bool {
	return slices.ContainsFunc(c.Known().MayHoldEtcd(), func(h inventory.Host) bool {
		_, stays := c.Inventory.Get(h.Name)
		data := out.Facts[resource.Aside{Host: h.Name}.Key()]
		return !(stays && c.Inventory.RunsEtcd(h)) && data.Exists && data != resource.Gone()
	})
}

// complete adds the programs for every architecture that hosts have, and reports whether there are more now. One
// without a bundle is missing then, and preflight says so.
func (e *Env) complete(kubernetes string, programs components.Programs) (more bool, err error) {
	for _, f := range e.Cluster.Facts {
		if _, known := programs[f.Arch]; known || f.Arch == "" || e.Bundle == nil {
			continue
		}
		binaries, err := e.Bundle(kubernetes, f.Arch)
		if _, missing := errors.AsType[*bundle.NotBuiltError](err); missing {
			continue
		}
		if err != nil {
			return more, err
		}
		programs[f.Arch], more = binaries, true
	}
	return more, nil
}

// emulate takes the release that the cluster comes from, and tells whether it is another one than was
// known. Its bundle must be there: without it there is no way back.
func (e *Env) emulate() (changed bool, err error) {
	c := e.Cluster
	former, err := cluster.Former(c)
	if err != nil || former == nil && c.Release.Former == nil || former != nil && former.Kubernetes == c.Release.FormerVersion() {
		return false, err
	}
	c.Release.Former, c.FormerPrograms = former, components.Programs{}
	if former == nil {
		return true, nil
	}
	for _, arch := range slices.Sorted(maps.Keys(c.Programs)) {
		if c.FormerPrograms[arch], err = e.Bundle(former.Kubernetes, arch); err != nil {
			return true, fmt.Errorf("cannot load the %s bundle, which spec.upgradePolicy.emulate needs for a rollback: %w", former.Kubernetes, err)
		}
		*former = cluster.BundledRelease(*former, c.FormerPrograms[arch])
	}
	return true, nil
}
