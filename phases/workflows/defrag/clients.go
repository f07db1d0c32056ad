package defrag

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"

	"clusterctl/components"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/engine"
	"clusterctl/provision/event"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/timescale"
)

const (
	// avoidPath names the member that a host's etcd balancer leaves. The balancer ignores a file that is older than 11 minutes.
	avoidPath   = "/run/clusterctl-etcd-avoid"
	moveTimeout = 15 * time.Second
)

// moveClients has the API servers use other members until undo is called. A failure only causes a warning, because the
// balancers also leave a member that has stopped responding.
func moveClients(ctx context.Context, e *engine.Env, member string, to event.Sink) (undo func()) {
	if len(e.Cluster.Inventory.Members()) < 2 {
		return func() {}
	}
	onPlanes := func(ctx context.Context, do func(context.Context, host.Host) error) error {
		ctx, cancel := timescale.WithTimeout(ctx, 2*moveTimeout)
		defer cancel()
		return fanout.Each(ctx, len(e.Cluster.Planes()), e.Cluster.Planes(), func(_ int, plane inventory.Host) error {
			h, err := e.Hosts.Get(plane.Name)
			if err != nil {
				return err
			}
			return do(ctx, h)
		})
	}
	err := onPlanes(ctx, func(ctx context.Context, h host.Host) error {
		if _, err := h.Run(ctx, host.Cmd{Args: []string{"sh", "-c", `umask 022 && cat >"$1"`, "avoid-member", avoidPath}, Stdin: strings.NewReader(member), Root: true}); err != nil {
			return err
		}
		return health.Wait(ctx, []health.Condition{{
			Name: "API server moved to another etcd member", Host: h.Name(), Timeout: moveTimeout, Check: func(ctx context.Context) error { return leftMember(ctx, h, member) },
		}}, "defrag", to)
	})
	if err != nil && ctx.Err() == nil {
		to.Emit(event.Event{Time: time.Now(), Kind: event.Warning, Phase: "defrag", Text: fmt.Sprintf("API requests may fail while %s is defragmented; %v", member, err)})
	}
	return func() {
		_ = onPlanes(context.WithoutCancel(ctx), func(ctx context.Context, h host.Host) error { // The file also expires.
			_, err := h.Run(ctx, host.Cmd{Args: []string{"rm", "-f", avoidPath}, Root: true})
			return err
		})
	}
}

// leftMember returns nil if the etcd balancer of a host has no connection to a member.
func leftMember(ctx context.Context, h host.Host, member string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, components.URL("http", "127.0.0.1", components.EtcdBalancerHealthPort), nil)
	if err != nil {
		return err
	}
	response, err := (&http.Transport{DialContext: h.Dial, DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return health.Final(fmt.Errorf("cannot query the etcd balancer: %w", err))
	}
	defer func() { _ = response.Body.Close() }()
	var status struct {
		Backends []struct {
			Name        string
			Connections int
		}
	}
	err = json.NewDecoder(response.Body).Decode(&status)
	for _, b := range status.Backends {
		if b.Name == member && b.Connections > 0 {
			return fmt.Errorf("open connections to %s: %d", member, b.Connections)
		}
	}
	return err
}
