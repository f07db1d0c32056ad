package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"

	"k8s.io/klog/v2"
)

// staleAfter is how old the last success may be while the program counts as ready.
const staleAfter = 4 * lookEvery

// health is how the work goes. Safe for concurrent use.
type health struct {
	mu       sync.Mutex
	applied  time.Time // when the rules were last up to date; zero: never
	isolated int       // pods of this host that policies select
	problem  error     // the last one since then
}

// record notes how an attempt ended.
func (h *health) record(isolated int, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.problem = err
	if err == nil {
		h.applied, h.isolated = time.Now(), isolated
	}
}

// serve answers /readyz and /metrics at an address until ctx ends. An empty one serves nothing.
func (h *health) serve(ctx context.Context, address string) error {
	if address == "" {
		return nil
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return fmt.Errorf("listen for health checks: %w", err)
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /readyz", h.serveReady)
	mux.HandleFunc("GET /metrics", h.serveMetrics)
	server := &http.Server{Handler: mux, ReadHeaderTimeout: 5 * time.Second}
	context.AfterFunc(ctx, func() { server.Close() })
	go func() {
		if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
			klog.ErrorS(err, "The health server stopped")
		}
	}()
	return nil
}

func (h *health) serveReady(w http.ResponseWriter, _ *http.Request) {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case time.Since(h.applied) < staleAfter:
		fmt.Fprintln(w, "the rules are up to date")
	case h.applied.IsZero():
		http.Error(w, fmt.Sprintf("NetworkPolicy rules have not been applied: %v", h.problem), http.StatusServiceUnavailable)
	default:
		text := fmt.Sprintf("cannot update the NetworkPolicy rules (last success at %s)", h.applied.Format(time.RFC3339))
		if h.problem != nil {
			text += ": " + h.problem.Error()
		}
		http.Error(w, text, http.StatusServiceUnavailable)
	}
}

// metrics are in Prometheus' text format.
const metrics = `# HELP clusterctl_policies_applied_timestamp_seconds When the host's rules were last up to date.
# TYPE clusterctl_policies_applied_timestamp_seconds gauge
clusterctl_policies_applied_timestamp_seconds %d
# HELP clusterctl_policies_isolated_pods Number of pods on this node that are selected by a NetworkPolicy.
# TYPE clusterctl_policies_isolated_pods gauge
clusterctl_policies_isolated_pods %d
# HELP clusterctl_policies_dropped_packets_total Number of pod packets dropped, by direction (ingress or egress).
# TYPE clusterctl_policies_dropped_packets_total counter
clusterctl_policies_dropped_packets_total{direction="ingress"} %d
clusterctl_policies_dropped_packets_total{direction="egress"} %d
`

func (h *health) serveMetrics(w http.ResponseWriter, _ *http.Request) {
	h.mu.Lock()
	defer h.mu.Unlock()
	packets, _ := dropped() // where there is no table, nothing is dropped
	fmt.Fprintf(w, metrics, max(0, h.applied.Unix()), h.isolated, packets[ingress.counter()], packets[egress.counter()])
}
