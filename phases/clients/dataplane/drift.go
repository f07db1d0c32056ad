package dataplane

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"clusterctl/components/flannel"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// tunnelTimeout is a connection across the overlay that timed out.
type tunnelTimeout struct {
	error
	to netip.Addr
}

const stateTimeout = 10 * time.Second

const stateScript = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin; flannel_state"

// Diagnosis finds out whether faults are caused by drift in the pod network's own configuration.
type Diagnosis struct {
	API      kubernetes.Interface
	Pool     *host.Pool
	Hosts    []inventory.Host
	Parallel int
	SpecPath string
}

// Explain edits faults, the results of Ask by host. Drift or a diverted route replaces the errors that point to a firewall.
func (d Diagnosis) Explain(ctx context.Context, faults map[string][]error) error {
	if !slices.ContainsFunc(d.Hosts, func(h inventory.Host) bool { return slices.ContainsFunc(faults[h.Name], tunnelSilent) }) {
		return nil
	}
	nodes, err := d.API.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	states, err := d.states(ctx)
	if err != nil {
		return err
	}
	causes := map[string]error{}
	for name, found := range flannel.Compare(d.Hosts, states, nodes.Items) {
		causes[name] = remedy.Up(remedy.Do("repair the pod network"), d.SpecPath).For(fmt.Errorf("pod network: %s", cmp.Or(found.Daemon, found.Bridge)))
	}
	if len(causes) == 0 {
		causes, err = d.divertedRoutes(ctx, faults)
	}
	if err != nil || len(causes) == 0 {
		return err
	}
	for _, h := range d.Hosts {
		faults[h.Name] = slices.DeleteFunc(faults[h.Name], tunnelSilent)
		if cause, ok := causes[h.Name]; ok {
			faults[h.Name] = slices.Insert(faults[h.Name], 0, cause)
		}
	}
	return nil
}

func tunnelSilent(err error) bool { return errors.As(err, new(tunnelTimeout)) }

// states omits hosts that do not respond: Ask has reported those.
func (d Diagnosis) states(ctx context.Context) (map[string]*flannel.State, error) {
	var mu sync.Mutex
	states := map[string]*flannel.State{}
	return states, fanout.Each(ctx, d.Parallel, d.Hosts, func(_ int, h inventory.Host) error {
		handle, err := d.Pool.Get(h.Name)
		if err != nil {
			return err
		}
		ctx, cancel := timescale.WithTimeout(ctx, stateTimeout)
		defer cancel()
		if out, err := handle.Run(ctx, host.Cmd{Args: []string{"sh", "-c", flannel.StateScript + stateScript, "flannel-state"}, Root: true}); err == nil && len(out.Stdout) > 0 {
			mu.Lock()
			defer mu.Unlock()
			states[h.Name] = flannel.ParseState(strings.Split(string(out.Stdout), "\n"))
		}
		return nil
	})
}
