package check

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"clusterctl/components"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/report/finding"
	"clusterctl/pki"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

const endpointTimeout = 3 * time.Second

// Dial opens a connection.
type Dial func(ctx context.Context, network, address string) (net.Conn, error)

func hasEndpoint(in Input) bool {
	_, _, ok := in.Cluster.Spec.ControlPlaneEndpoint()
	return ok && in.Dial != nil && apiResponds(in)
}

// changesAPINames reports whether a plan replaces the API's certificate, which may be for a new endpoint.
func changesAPINames(in Input) bool {
	for s := range engine.Each(in.Planned) {
		if s.Verb == plan.Update && s.Key.Name == components.Certificates[pki.APIServer].Path {
			return true
		}
	}
	return false
}

// changesEndpoint reports whether the endpoint may be new. A port, or a name that the certificate already has, needs no step.
func changesEndpoint(in Input) bool {
	name, port, ok := in.Cluster.Spec.ControlPlaneEndpoint()
	if !ok || in.State == nil {
		return false
	}
	last := in.State.Kubeconfig("admin")
	return changesAPINames(in) || last != nil && !bytes.Contains(last, []byte("//"+components.HostPort(name, port)+"\n"))
}

// endpoint connects to the API as a kubeconfig does. If this machine is outside the hosts' network, a node stands in for the clients.
func endpoint(ctx context.Context, in Input) []finding.Finding {
	c := in.Cluster
	name, port, _ := c.Spec.ControlPlaneEndpoint()
	address, ca := components.HostPort(name, port), c.Secrets.Trusted(pki.ClusterCA)
	failed := Handshake(ctx, in.Dial, address, ca, endpointTimeout)
	if failed == nil || errors.As(failed, new(x509.HostnameError)) && changesAPINames(in) && !in.afterRun {
		return nil
	}
	f := finding.Finding{Check: "endpoint", Severity: finding.SeverityWarning,
		Message: fmt.Sprintf("this machine cannot reach the API at %s, which the kubeconfig uses: %v", address, failed),
		Remedy:  remedy.Do("check that the name resolves, and that the address forwards TCP to port 6443 of the control-plane hosts")}
	for _, node := range slices.Backward(c.Inventory.Nodes()) { // Some load balancers do not serve their own targets.
		h, err := in.Hosts.Get(node.Name)
		if err != nil || !c.Hosts[node.Name].Online() {
			continue
		}
		if Handshake(ctx, h.Dial, address, ca, endpointTimeout) == nil {
			if slices.ContainsFunc(c.Inventory.ControlPlanes(), func(h inventory.Host) bool { return h.SSH.Bastion != nil || h.SSH.Proxy != nil }) {
				return nil
			}
			f.Message += "; it works from " + node.Name
			f.Remedy = remedy.Do("if clients use the API from here, check this machine's DNS, routes and firewall rules")
		}
		break
	}
	return []finding.Finding{f}
}

// Handshake returns nil if a server at an address has a certificate for it from one of the CAs.
func Handshake(ctx context.Context, dial Dial, address string, cas []byte, timeout time.Duration) error {
	ctx, cancel := timescale.WithTimeout(ctx, timeout)
	defer cancel()
	name, _, err := net.SplitHostPort(address)
	if err != nil {
		return err
	}
	conn, err := dial(ctx, "tcp", address)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(cas)
	return tls.Client(conn, &tls.Config{RootCAs: roots, ServerName: name, MinVersion: tls.VersionTLS12}).HandshakeContext(ctx)
}
