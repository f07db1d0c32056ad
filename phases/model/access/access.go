// Package access connects to a cluster: to its hosts over SSH, and through them to the API servers and etcd.
package access

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"clusterctl/components"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/model/cluster"
	"clusterctl/pki"
	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// IssueMissing is the remedy for a certificate that the state lacks because an external CA could not sign it.
func IssueMissing(spec string) remedy.Steps {
	return remedy.Do("make sure that your external CA can sign (signCommand in spec.pki.authorities), then request the certificate").Run("clusterctl", "up", spec)
}

// Clients connects to a cluster's hosts, and through them to its API servers and etcd members.
type Clients struct {
	Cluster *cluster.Model // see Use
	Hosts   *host.Pool
	Kube    *kube.Client       // connects to the first API server that is ready
	EtcdAPI etcdapi.Membership // see Etcd

	login pki.Leaf     // the client certificate for the API
	mu    sync.RWMutex // guards Cluster for connections that are opened in the background
}

// New returns the clients of a cluster. It opens no connection.
func New(c *cluster.Model, hosts *host.Pool) (*Clients, error) {
	leaf, ok := c.Secrets.Leaf("", pki.Tool)
	if !ok {
		return nil, remedy.With(errors.New("cannot log in to the Kubernetes API: the client certificate is missing from the cluster state"), IssueMissing(c.Spec.Path))
	}
	e := &Clients{Cluster: c, Hosts: hosts}
	return e, e.logIn(leaf)
}

// Use switches the clients to a newer model of the same cluster.
func (e *Clients) Use(c *cluster.Model) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.Cluster = c
}

func (e *Clients) model() *cluster.Model {
	e.mu.RLock()
	defer e.mu.RUnlock()
	return e.Cluster
}

// Reconnect makes the next API request choose an API server again.
func (e *Clients) Reconnect() error { return e.logIn(e.login) }

func (e *Clients) logIn(as pki.Leaf) (err error) {
	e.login = as
	e.Kube, err = e.client(e.dialAPI)
	return err
}

// ReuseAPI takes over the API connection of earlier clients with the same hosts, if they have the same cluster and credentials.
func (e *Clients) ReuseAPI(earlier *Clients) {
	if earlier.Cluster.Secrets == e.Cluster.Secrets && slices.Equal(earlier.login.CertPEM, e.login.CertPEM) {
		e.Kube = earlier.Kube
	}
}

// glassLife is how long a run may take that founds a cluster, or gives it back its access rules. The certificate is in this
// process alone.
const glassLife = 12 * time.Hour

// BreakGlass has the run log in as who needs no access rule: the cluster has none yet, or has lost them.
func (e *Clients) BreakGlass() error {
	leaf, err := e.Cluster.Secrets.Sign(pki.BreakGlass(), glassLife, time.Now(), rand.Reader)
	if err != nil {
		return err
	}
	return e.logIn(leaf)
}

// client is a client of the API servers that dial reaches.
func (e *Clients) client(dial kube.Dial) (*kube.Client, error) {
	return kube.NewWithTimeout(dial, kube.Credentials{CA: e.Cluster.Secrets.Trusted(pki.ClusterCA), Cert: e.login.CertPEM, Key: e.login.KeyPEM.Reveal(), ServerName: pki.ServerName},
		e.Cluster.Spec.Spec.Host.Scaled(kube.RequestTimeout))
}

// ApiOn is a client of the API server on one control plane.
func (e *Clients) ApiOn(name string) (*kube.Client, error) {
	return e.client(func(ctx context.Context, _, _ string) (net.Conn, error) {
		return e.DialPort(ctx, name, components.APIServerPort)
	})
}

// dialAPI is DialAPI for a client that names an address of its own.
func (e *Clients) dialAPI(ctx context.Context, _, _ string) (net.Conn, error) { return e.DialAPI(ctx) }

// patience is how long a control plane may take to answer before the next is tried beside it.
const patience = 300 * time.Millisecond

// readiness is how long an API server that accepts connections may take to say that it is ready.
const readiness = 3 * time.Second

var errNotReady = errors.New("not ready")

// DialAPI connects to the API server of the first control plane that is ready, in order. One that starts or stops is taken
// where no other is there: until it has read its access rules it refuses everybody who needs one.
func (e *Clients) DialAPI(ctx context.Context) (net.Conn, error) {
	connect := func(ctx context.Context, name string) (net.Conn, error) {
		return e.DialPort(ctx, name, components.APIServerPort)
	}
	conn, err := e.first(ctx, func(ctx context.Context, name string) (net.Conn, error) {
		brief, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		ready := make(chan error, 1)
		go func() { ready <- e.usable(brief, name) }()
		conn, err := connect(ctx, name)
		if err != nil {
			return nil, err
		}
		// The time limit starts after the SSH login.
		defer time.AfterFunc(timescale.Of(ctx, readiness), func() { cancel(context.DeadlineExceeded) }).Stop()
		if err := <-ready; err != nil {
			_ = conn.Close()
			return nil, fmt.Errorf("%w: %w", errNotReady, err)
		}
		return conn, nil
	})
	if errors.Is(err, errNotReady) && ctx.Err() == nil {
		return e.first(ctx, connect)
	}
	return conn, err
}

// first returns the connection of the first control plane that gives one, in order; one that is slow or gone does not keep
// the others from being tried.
func (e *Clients) first(ctx context.Context, connect func(ctx context.Context, name string) (net.Conn, error)) (net.Conn, error) {
	type answer struct {
		conn net.Conn
		err  error
	}
	var planes []string
	for _, h := range e.model().APIHosts() {
		planes = append(planes, h.Name)
	}
	if len(planes) == 0 {
		return nil, errors.New("no control-plane host is reachable")
	}
	ctx, cancel := context.WithCancel(ctx)
	answers := make(chan answer, len(planes))
	next := time.NewTimer(0)
	defer next.Stop()
	var errs []error
	for begun := 0; len(errs) < len(planes); {
		select {
		case <-next.C:
			if begun < len(planes) {
				name := planes[begun]
				go func() {
					conn, err := connect(ctx, name)
					answers <- answer{conn, host.At(name, err)}
				}()
				begun++
				next.Reset(patience)
			}
		case a := <-answers:
			if a.err == nil {
				go func(others int) { // late answers are closed
					defer cancel()
					for range others {
						if late := <-answers; late.conn != nil {
							_ = late.conn.Close()
						}
					}
				}(begun - len(errs) - 1)
				return a.conn, nil
			}
			errs = append(errs, a.err)
			next.Reset(0)
		}
	}
	cancel()
	return nil, fmt.Errorf("no API server is reachable: %w", errors.Join(errs...))
}

// DialPort connects to a port on a host's loopback address.
func (e *Clients) DialPort(ctx context.Context, name string, port int) (net.Conn, error) {
	h, err := e.Hosts.Get(name)
	if err != nil {
		return nil, err
	}
	return h.Dial(ctx, "tcp", components.HostPort("127.0.0.1", port))
}
