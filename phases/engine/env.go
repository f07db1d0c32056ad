package engine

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
	"clusterctl/components/resource"
	"clusterctl/phases/apply"
	"clusterctl/phases/cluster"
	"clusterctl/phases/fetch"
	"clusterctl/phases/kube"
	"clusterctl/pki"
	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// Env is the hands of a run: hosts that can be asked, and the cluster's API through them.
type Env struct {
	Cluster *cluster.Cluster
	Hosts   *host.Pool
	Runbook []Phase         // all that is looked at; a run may walk a part of it
	Skip    map[string]bool // hosts that cannot be reached in this run, or stay as they are

	// Bundle returns what the bundle of a version of Kubernetes holds for hosts of an architecture, as Go names it; a
	// *bundle.NotBuiltError where there is none. Nil where nothing is installed.
	Bundle func(kubernetes, arch string) (map[string]components.Binary, error)
	// EtcdAPI is etcd's member list; nil: the one behind the hosts.
	EtcdAPI apply.EtcdAPI

	Kube *kube.Client // the cluster's API, through the first control plane that answers

	login pki.Leaf // what the API knows this program by
	mu    sync.Mutex
	left  map[string]error // hosts that this run continued without, and why
	// applied has the objects of the API that this run has changed.
	applied map[resource.Key]bool

	transfers *fetch.Distributor // see Distribute; may be nil
}

// Changed reports whether this run has changed any of these objects.
func (e *Env) Changed(objects []resource.Resource) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.ContainsFunc(objects, func(r resource.Resource) bool { return e.applied[r.Key()] })
}

// note remembers an object that was changed.
func (e *Env) note(k resource.Key) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.applied == nil {
		e.applied = map[resource.Key]bool{}
	}
	e.applied[k] = true
}

// IssueMissing is the remedy for a certificate that the state lacks because an external CA could not sign it.
func IssueMissing(spec string) remedy.Text {
	return remedy.Textf("make sure that your external CA can sign (signCommand in spec.pki.authorities), then request the certificate: clusterctl up %s", spec)
}

// NewEnv makes the hands for one run.
func NewEnv(c *cluster.Cluster, hosts *host.Pool, runbook []Phase) (*Env, error) {
	leaf, ok := c.Secrets.Leaf("", pki.Tool)
	if !ok {
		return nil, remedy.With(errors.New("cannot log in to the Kubernetes API: the client certificate is missing from the cluster state"), "%s", IssueMissing(c.Spec.Path))
	}
	e := &Env{Cluster: c, Hosts: hosts, Runbook: runbook}
	return e, e.logIn(leaf)
}

func (e *Env) logIn(as pki.Leaf) (err error) {
	e.login = as
	e.Kube, err = e.client(e.dialAPI)
	return err
}

// ReuseAPI takes over the API connection of an earlier Env with the same hosts, if it has the same cluster and credentials.
func (e *Env) ReuseAPI(earlier *Env) {
	if earlier.Cluster == e.Cluster && slices.Equal(earlier.login.CertPEM, e.login.CertPEM) {
		e.Kube = earlier.Kube
	}
}

// glassLife is how long a run may take that founds a cluster, or gives it back its access rules. The certificate is in this
// process alone.
const glassLife = 12 * time.Hour

// breakGlass has the run log in as who needs no access rule: the cluster has none yet, or has lost them.
func (e *Env) breakGlass() error {
	leaf, err := e.Cluster.Secrets.Sign(pki.BreakGlass(), glassLife, time.Now(), rand.Reader)
	if err != nil {
		return err
	}
	return e.logIn(leaf)
}

// client is a client of the API servers that dial reaches.
func (e *Env) client(dial kube.Dial) (*kube.Client, error) {
	return kube.NewWithTimeout(dial, kube.Credentials{CA: e.Cluster.Secrets.Trusted(pki.ClusterCA), Cert: e.login.CertPEM, Key: e.login.KeyPEM.Reveal()},
		e.Cluster.Spec.Spec.Host.Scaled(kube.RequestTimeout))
}

// ApiOn is a client of the API server on one control plane.
func (e *Env) ApiOn(name string) (*kube.Client, error) {
	return e.client(func(ctx context.Context, _, _ string) (net.Conn, error) {
		return e.dial(ctx, name, components.APIServerPort)
	})
}

// dialAPI is DialAPI for a client that names an address of its own.
func (e *Env) dialAPI(ctx context.Context, _, _ string) (net.Conn, error) { return e.DialAPI(ctx) }

// patience is how long a control plane may take to answer before the next is tried beside it.
const patience = 300 * time.Millisecond

// readiness is how long an API server that accepts connections may take to say that it is ready.
const readiness = 3 * time.Second

var errNotReady = errors.New("not ready")

// DialAPI connects to the API server of the first control plane that is ready, in order. One that starts or stops is taken
// where no other is there: until it has read its access rules it refuses everybody who needs one.
func (e *Env) DialAPI(ctx context.Context) (net.Conn, error) {
	connect := func(ctx context.Context, name string) (net.Conn, error) {
		return e.dial(ctx, name, components.APIServerPort)
	}
	conn, err := e.first(ctx, func(ctx context.Context, name string) (net.Conn, error) {
		brief, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		ready := make(chan error, 1)
		go func() { ready <- e.ready(brief, name, admitting) }()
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
func (e *Env) first(ctx context.Context, connect func(ctx context.Context, name string) (net.Conn, error)) (net.Conn, error) {
	type answer struct {
		conn net.Conn
		err  error
	}
	var planes []string
	for _, h := range e.Cluster.Planes(e.Skip) {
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
					answers <- answer{conn, At(name, err)}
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

func (e *Env) dial(ctx context.Context, name string, port int) (net.Conn, error) {
	h, err := e.Hosts.Get(name)
	if err != nil {
		return nil, err
	}
	return h.Dial(ctx, "tcp", components.HostPort("127.0.0.1", port))
}
