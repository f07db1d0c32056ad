package access

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"time"

	"clusterctl/components"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/pki"
	"clusterctl/provision/host"
	"clusterctl/provision/timescale"
)

// EtcdPatience is how long a member may take to answer before it is taken for dead.
const EtcdPatience = 10 * time.Second

// ErrNoControlPlane says that there is no host through which to reach an external etcd.
var ErrNoControlPlane = errors.New("no control-plane host is reachable, and clusterctl needs one to connect to etcd")

// ErrNoEtcdCertificate says that the state lacks the certificate with which a member is queried.
var ErrNoEtcdCertificate = errors.New("the etcd client certificate is missing from the cluster state")

// Etcd is etcd's member list, through whichever member can be reached.
func (e *Clients) Etcd() etcdapi.Membership {
	if e.EtcdAPI == nil {
		e.EtcdAPI = etcdapi.NewCluster(e.EtcdEndpoints())
	}
	return e.EtcdAPI
}

// EtcdNames returns what members are called towards EtcdOn and EtcdMember: the hosts that run one, or the addresses of
// an external etcd.
func (e *Clients) EtcdNames() []string {
	var out []string
	for _, end := range e.externalEnds() {
		out = append(out, end.Name)
	}
	for _, h := range e.Cluster.EtcdHosts() {
		out = append(out, h.Name)
	}
	return out
}

// EtcdEndpoints are the hosts where members may run, and a certificate that all of them accept.
func (e *Clients) EtcdEndpoints() ([]etcdapi.Endpoint, etcdapi.Credentials) {
	if e.Cluster.Inventory.ExternalEtcd {
		return e.externalEnds(), e.externalLogin()
	}
	cred := etcdapi.Credentials{CA: e.Cluster.Secrets.Trusted(pki.EtcdCA)}
	var ends []etcdapi.Endpoint
	for _, h := range e.Cluster.Known().MayHoldEtcd() {
		_, stays := e.Cluster.Inventory.Get(h.Name) // The certificate of a host that leaves is not renewed.
		if leaf, ok := e.Cluster.Secrets.Leaf(h.Name, pki.APIServerEtcdClient); ok && (stays || cred.Cert == nil) && !e.Cluster.Secrets.AwaitsTrust(pki.EtcdCA, leaf) {
			cred.Cert, cred.Key = leaf.CertPEM, leaf.KeyPEM.Reveal()
		}
		if e.Cluster.Hosts[h.Name].Superseded {
			continue
		}
		if handle, err := e.Hosts.Get(h.Name); err == nil && e.Cluster.Hosts[h.Name].Online() && h.SSH.Address != "" {
			ends = append(ends, etcdapi.Endpoint{Name: h.Name, Dial: handle.Dial, ClusterID: e.Cluster.Identity.EtcdClusterID, Peer: components.HostPort(h.Address.String(), components.EtcdPeerPort)})
		}
	}
	return ends, cred
}

// externalEnds are the members of an external etcd, each reached through the first control plane that can.
func (e *Clients) externalEnds() []etcdapi.Endpoint {
	var out []etcdapi.Endpoint
	if external := e.Cluster.Spec.Spec.Etcd.External; external != nil {
		for _, text := range external.Endpoints {
			if u, err := url.Parse(text); err == nil {
				dial := func(ctx context.Context, _, _ string) (net.Conn, error) { return e.dialThrough(ctx, u.Host) }
				out = append(out, etcdapi.Endpoint{Name: u.Host, Server: u.Hostname(), Dial: dial})
			}
		}
	}
	return out
}

// Through is the way to an address from a host, whatever address is asked for.
func Through(h host.Host, address string) etcdapi.Dial {
	return func(ctx context.Context, _, _ string) (net.Conn, error) { return h.Dial(ctx, "tcp", address) }
}

// dialThrough connects to an address from the first control plane that reaches it.
func (e *Clients) dialThrough(ctx context.Context, address string) (net.Conn, error) {
	planes := e.model().Planes()
	if len(planes) == 0 {
		return nil, ErrNoControlPlane
	}
	var errs []error
	for _, h := range planes {
		handle, err := e.Hosts.Get(h.Name)
		if err != nil {
			return nil, err
		}
		conn, err := handle.Dial(ctx, "tcp", address)
		if err == nil {
			return conn, nil
		}
		errs = append(errs, host.At(h.Name, err))
	}
	return nil, errors.Join(errs...)
}

// externalLogin is what API servers show to an external etcd.
func (e *Clients) externalLogin() etcdapi.Credentials {
	external, texts := e.Cluster.Spec.Spec.Etcd.External, e.Cluster.Texts
	return etcdapi.Credentials{CA: texts.File(external.CAFile), Cert: texts.File(external.CertFile), Key: texts.File(external.KeyFile)}
}

// memberTimeout is how long a member may take to say how it is. The client waits for a connection
// as long as it may: one that does not run never refuses.
const memberTimeout = 10 * time.Second

// EtcdMember asks a member how it is; see EtcdNames.
func (e *Clients) EtcdMember(ctx context.Context, name string) (etcdapi.Status, error) {
	dial, cred, err := e.EtcdOn(name)
	if err != nil {
		return etcdapi.Status{}, err
	}
	ctx, cancel := timescale.WithTimeout(ctx, memberTimeout)
	defer cancel()
	return etcdapi.Member(ctx, name, dial, cred)
}

// EtcdStalls reports whether a linearizable request to a member outlasts the context, as it does if the member's disk hangs.
func (e *Clients) EtcdStalls(ctx context.Context, name string) bool {
	dial, cred, err := e.EtcdOn(name)
	return err == nil && errors.Is(etcdapi.Read(ctx, dial, cred), context.DeadlineExceeded)
}

// EtcdOn is the way to a member, with the credentials of an API server; see EtcdNames.
func (e *Clients) EtcdOn(name string) (etcdapi.Dial, etcdapi.Credentials, error) {
	if external := e.externalEnds(); len(external) > 0 {
		i := slices.IndexFunc(external, func(end etcdapi.Endpoint) bool { return end.Name == name })
		if i < 0 {
			return nil, etcdapi.Credentials{}, fmt.Errorf("%s does not run etcd: the cluster uses an external etcd", name)
		}
		cred := e.externalLogin()
		if len(cred.Cert) == 0 || len(cred.Key) == 0 {
			return nil, cred, fmt.Errorf("cannot read spec.etcd.external.certFile or spec.etcd.external.keyFile")
		}
		cred.Server = external[i].Server
		return external[i].Dial, cred, nil
	}
	h, err := e.Hosts.Get(name)
	if err != nil {
		return nil, etcdapi.Credentials{}, err
	}
	leaf, ok := e.Cluster.Secrets.Leaf(name, pki.APIServerEtcdClient)
	_, stays := e.Cluster.Inventory.Get(name)
	for _, plane := range e.Cluster.Inventory.ControlPlanes() {
		if !ok && !stays { // A recovered state has no certificates for hosts that leave.
			leaf, ok = e.Cluster.Secrets.Leaf(plane.Name, pki.APIServerEtcdClient)
		}
	}
	if !ok {
		return nil, etcdapi.Credentials{}, ErrNoEtcdCertificate
	}
	return h.Dial, etcdapi.Credentials{CA: e.Cluster.Secrets.Trusted(pki.EtcdCA), Cert: leaf.CertPEM, Key: leaf.KeyPEM.Reveal()}, nil
}
