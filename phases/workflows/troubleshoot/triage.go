package troubleshoot

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"time"

	"clusterctl/phases/clients/dataplane"
	"clusterctl/phases/diagnostics/triage"
	"clusterctl/phases/engine"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/provision/remedy"
)

// Triage traces a workload to its first fault. It needs no bundle and no lock, and changes nothing.
func Triage(ctx context.Context, s session.Session, t triage.Target) (out triage.Report, err error) {
	hide, hideLogs := chartSecretFilter(s, t.Namespace)
	err = run.Read(ctx, s, func(e *engine.Env) error {
		pods := e.Cluster.Network()
		out, err = triage.Walk{
			API: e.Kube, Network: network{e}, Guarded: pods.Enforces || !pods.Brought(),
			Spec: s.Spec.Path, Now: time.Now(), HideLogs: hideLogs,
		}.To(ctx, t)
		if err != nil {
			return remedy.With(err, remedy.Do("check the cluster's health").Run("clusterctl", "status", s.Spec.Path))
		}
		return nil
	})
	out.Hide(hide)
	return out, err
}

// chartSecretFilter returns a function that removes the secret values of charts from a text. It also reports whether a
// value of a chart in the namespace is unknown here. The logs of that namespace must then be hidden.
func chartSecretFilter(s session.Session, namespace string) (func(string) string, bool) {
	var known []string
	blind := false
	for _, c := range s.Spec.AllAddons().Charts {
		for _, name := range c.SecretValues {
			value := s.Getenv(name)
			if value != "" {
				known = append(known, value, "$"+name)
			}
			blind = blind || value == "" && c.Namespace == namespace
		}
	}
	return strings.NewReplacer(known...).Replace, blind
}

// network reaches the pod network from the hosts.
type network struct{ env *engine.Env }

var _ triage.Network = network{}

// Hosts returns the names of the spec's hosts.
func (n network) Hosts() []string {
	return slices.DeleteFunc(n.env.Cluster.Inventory.Names(), n.env.Cluster.OnStandby)
}

// Connect returns why an address accepts no connection from a host.
func (n network) Connect(ctx context.Context, from string, to netip.AddrPort) error {
	h, err := n.env.Hosts.Get(from)
	if err != nil {
		return err
	}
	return dataplane.Connect(ctx, h, to)
}

// LookUp returns what cluster DNS says of a Service.
func (n network) LookUp(ctx context.Context, from, namespace, service string) ([]netip.Addr, error) {
	h, err := n.env.Hosts.Get(from)
	if err != nil {
		return nil, err
	}
	return dataplane.LookUp(ctx, h, n.env.Cluster.Spec.DNSAddress(),
		service+"."+namespace+".svc."+n.env.Cluster.Spec.Spec.Network.ClusterDomain)
}
