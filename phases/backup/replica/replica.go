// Package replica runs a temporary, isolated copy of a control plane on an etcd snapshot. The copy has its own CAs and
// service account key, so no credential is valid in both the copy and the cluster.
package replica

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"clusterctl/components"
	"clusterctl/components/bundle"
	"clusterctl/components/release"
	"clusterctl/phases/backup"
	"clusterctl/phases/backup/isolation"
	"clusterctl/pki"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// Options describe a copy.
type Options struct {
	Snapshot         *backup.Index // its checksum is already verified
	Kubernetes, Etcd *bundle.Bundle
	Spec             *spec.Cluster
	Args             Args // used instead of the spec's
	// ReadOnly replaces the spec's authentication, authorization, admission and audit settings with access for Kubeconfig.
	// The remaining fields are then not needed.
	ReadOnly bool

	Texts    components.Texts
	Host     string // the control-plane host whose files from the spec are present
	Format   release.Format
	Emulated string // minor version
}

// Replica is a running copy. It must be closed.
type Replica struct {
	Objects []backup.Object   // in the snapshot
	Client  dynamic.Interface // has all permissions
	Mapper  meta.RESTMapper   // also resolves short names
	Kubectl string            // path of a binary that runs as kubectl under that name

	config      *config
	sandbox     *isolation.Sandbox
	discovery   *discovery.DiscoveryClient
	running     context.Context // ends when a component exits, with that cause
	stop        context.CancelCauseFunc
	unavailable []string // API versions that need a service outside the copy
}

// SpaceNeeded returns the disk space for the copy of a snapshot. etcd preallocates two log segments of 64 MB.
func SpaceNeeded(snapshot int64) int64 { return snapshot + snapshot/10 + 256<<20 }

// Start runs etcd and an API server until ctx ends. If one of them fails, the error is a *ComponentError.
func Start(ctx context.Context, o Options) (*Replica, error) {
	binaries, err := o.binaries()
	if err != nil {
		return nil, err
	}
	if err := isolation.EnsureSpace(ctx, SpaceNeeded(o.Snapshot.Size)); err != nil {
		return nil, err
	}
	r := &Replica{Objects: o.Snapshot.Objects, Kubectl: binaries[spec.APIServer]}
	if r.config, err = newConfig(o); err != nil {
		return nil, err
	}
	snapshot, err := os.Open(o.Snapshot.Path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = snapshot.Close() }()
	if r.sandbox, err = isolation.Start(ctx, isolation.Root{Files: r.config.files, Binaries: binaries, DataDir: components.EtcdDataDir}, snapshot); err != nil {
		return nil, err
	}
	r.running, r.stop = context.WithCancelCause(ctx)
	for _, step := range []func(context.Context) error{r.startEtcd, r.startAPIServer, r.discover} {
		if err := step(ctx); err != nil {
			return nil, errors.Join(err, r.Close())
		}
	}
	return r, nil
}

// binaries returns the verified binary of each command.
func (o Options) binaries() (map[string]string, error) {
	etcd, err := binary(o.Etcd, "etcd")
	if err != nil {
		return nil, err
	}
	kubernetes, err := binary(o.Kubernetes, "kubernetes")
	return map[string]string{spec.EtcdMember: etcd, "etcdutl": etcd, spec.APIServer: kubernetes, spec.ControllerManager: kubernetes}, err
}

func binary(b *bundle.Bundle, name string) (string, error) {
	err := fmt.Errorf("the bundle for %s has no artifact %q", b.Kubernetes, name)
	a, found := b.Artifact(name)
	if found {
		err = b.Check(a)
	}
	if err != nil {
		return "", remedy.With(err, remedy.Do("build the bundle again").Run(b.BuildCommand()...))
	}
	return filepath.Abs(b.Path(a))
}

// Close stops the copy and deletes its files.
func (r *Replica) Close() error {
	r.stop(nil)
	return r.sandbox.Close()
}

// Err returns why the copy has stopped, or nil while all of its components run.
func (r *Replica) Err() error { return context.Cause(r.running) }

// OverridesControllers reports whether the copy ignores the spec's selection of controllers.
func (r *Replica) OverridesControllers() bool {
	return r.config.node.Spec.Spec.Kubernetes.ControllerManagerArgs["controllers"] != ""
}

// OmittedArgs names the flags that were left out because they refer to files that exist only on the hosts.
func (r *Replica) OmittedArgs() []string { return r.config.omitted }

// DialAPI connects to the API server.
func (r *Replica) DialAPI(ctx context.Context) (net.Conn, error) {
	return r.sandbox.Dial(ctx, "tcp", components.HostPort("127.0.0.1", components.APIServerPort))
}

// Kubeconfig writes the kubeconfig of a user who can only read, and returns its path. Its directory is deleted with the
// copy. The caller must forward a loopback port to DialAPI, and pass it to kubectl with --server.
func (r *Replica) Kubeconfig() (string, error) {
	keys := r.config.node.Secrets
	leaf, err := keys.Sign(pki.Request{Name: "reader", CA: pki.ClusterCA, Usage: pki.Client, CommonName: reader}, pki.LeafLife, time.Now(), rand.Reader)
	if err != nil {
		return "", err
	}
	path := filepath.Join(r.sandbox.TempDir(), "kubeconfig")
	return path, os.WriteFile(path, pki.Kubeconfig("backup", []pki.APIEndpoint{{URL: "https://127.0.0.1:0"}}, keys.Trusted(pki.ClusterCA), leaf), 0o600)
}

// restConfig configures an administrator's client for a port in the sandbox.
func (r *Replica) restConfig(port int) *rest.Config {
	admin := r.config.admin
	return &rest.Config{
		Host: components.URL("https", "127.0.0.1", port), Dial: r.sandbox.Dial, QPS: -1, DisableCompression: true, WarningHandler: rest.NoWarnings{},
		TLSClientConfig: rest.TLSClientConfig{CAData: r.config.node.Secrets.Trusted(pki.ClusterCA), CertData: admin.CertPEM, KeyData: admin.KeyPEM.Reveal()},
	}
}
