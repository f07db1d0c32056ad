// Package kubeadm creates a Kubernetes cluster with kubeadm on local container hosts, for tests that adopt one.
// The hosts look like package installs and use Debian's containerd. Creating them needs root and a bundle.
package kubeadm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"clusterctl/components/bundle"
	"clusterctl/provision/event"
	"clusterctl/provision/host"
	"clusterctl/provision/host/sshhost"
	"clusterctl/provision/inventory"
	"clusterctl/provision/local"
)

// Options describe a cluster.
type Options struct {
	Name    string       // unique on this machine; it determines the hosts' subnet
	Dir     string       // receives the SSH keys, the admin kubeconfig and kubectl
	Cache   string       // clusterctl's cache directory
	Version string       // of Kubernetes; the cache must have its bundle
	Log     *slog.Logger // nil discards the log

	ControlPlanes int  // 0 means 1; several get a load balancer
	Workers       int  // without workers, the control-plane nodes are not tainted
	Encrypt       bool // encrypt Secrets with the aescbc key "key1"
	Spare         bool // also create SpareHost
	ExternalEtcd  bool // run etcd with a separate CA on a dedicated host

	// ClusterConfiguration is YAML that is merged into kubeadm's v1beta4 ClusterConfiguration.
	// Maps are merged, lists are appended and other values are replaced.
	ClusterConfiguration string
	// Files are written to each control-plane host before kubeadm runs, for use in extraVolumes.
	Files []host.File
	// Edits make the cluster a lived-in one. They need stacked etcd.
	Edits []Edit
	// Machine is an existing host with containerd that becomes the only node. If it is nil, the hosts are containers.
	Machine *inventory.Host
}

// Cluster is a cluster and its hosts. It is safe for concurrent use once Create has returned.
type Cluster struct {
	// Inventory lists the hosts, which are named cp1.internal, worker1.internal, etcd1.internal and lb.internal.
	Inventory inventory.Inventory
	// Hosts holds SSH connections as root.
	Hosts *host.Pool
	// Endpoint is the API's HOST:PORT: the load balancer, or the only control-plane host.
	Endpoint string
	// KeyPath and KnownHostsPath give SSH access as root to all hosts.
	KeyPath, KnownHostsPath string
	// Kubeconfig is the path of a copy of kubeadm's admin.conf.
	Kubeconfig string

	options Options
	bundle  *bundle.Bundle
	layout  layout
}

// New returns a cluster that may or may not exist. It changes nothing.
func New(ctx context.Context, o Options) (*Cluster, error) {
	o.ControlPlanes, o.Log = cmp.Or(o.ControlPlanes, 1), cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	var err error
	if o.Dir, err = filepath.Abs(o.Dir); err != nil {
		return nil, err
	}
	c := &Cluster{options: o, Kubeconfig: filepath.Join(o.Dir, "admin.conf")}
	if c.bundle, err = bundle.Open(filepath.Join(o.Cache, "bundles"), o.Version, "linux", "amd64"); err != nil {
		return nil, err
	}
	if c.layout, err = newLayout(o); err != nil {
		return nil, err
	}
	provider, err := c.provider()
	if err != nil {
		return nil, err
	}
	if o.Machine != nil {
		c.Inventory.Hosts = []inventory.Host{*o.Machine}
	} else if c.Inventory, err = c.layout.inventory(ctx, provider); err != nil {
		return nil, err
	}
	first := c.Inventory.Hosts[0]
	c.KeyPath, c.KnownHostsPath, c.Endpoint = first.SSH.KeyPath, first.SSH.KnownHostsPath, apiAddress(first)
	if balancer, ok := c.Inventory.Get(BalancerHost); ok {
		c.Endpoint = apiAddress(balancer)
	}
	c.Hosts = host.NewPool(c.Inventory, sshhost.NewFleet(sshhost.Options{}).Open)
	return c, nil
}

// Create replaces any earlier cluster of this name and directory. It returns when the nodes, the CNI, kube-proxy and
// CoreDNS are ready. The hosts outlive this process, and stay after an error.
func (c *Cluster) Create(ctx context.Context) error {
	if err := c.Prepare(ctx); err != nil {
		return err
	}
	return c.Bootstrap(ctx)
}

// Prepare is the first half of Create. It leaves hosts with their binaries and images.
func (c *Cluster) Prepare(ctx context.Context) error {
	return c.run(ctx, []step{
		{"remove earlier hosts", c.Destroy},
		{"create hosts", c.createHosts},
		{"configure hosts", c.configureHosts},
		{"prepare the edits", c.prepareEdits},
	})
}

// Bootstrap is the second half of Create.
func (c *Cluster) Bootstrap(ctx context.Context) error {
	return c.run(ctx, []step{
		{"run kubeadm init", c.initialize},
		{"run kubeadm join", c.join},
		{"apply the edits", c.applyEdits},
		{"install flannel", c.installFlannel},
		{"install CoreDNS", c.installCoreDNS},
		{"create the objects of the edits", c.createEditObjects},
		{"wait for the cluster", c.AwaitReady},
	})
}

type step struct {
	name string
	run  func(context.Context) error
}

func (c *Cluster) run(ctx context.Context, steps []step) error {
	for _, step := range steps {
		began := time.Now()
		if err := step.run(ctx); err != nil {
			return fmt.Errorf("%s: %w", step.name, err)
		}
		c.options.Log.InfoContext(ctx, "step done", "step", step.name, "took", time.Since(began).Round(100*time.Millisecond))
	}
	return nil
}

// Destroy deletes all hosts of the cluster, whatever options created them, and the files that Create wrote.
func (c *Cluster) Destroy(ctx context.Context) error {
	provider, err := c.provider()
	if err != nil {
		return err
	}
	_ = c.Hosts.Close() // A broken connection does not matter now.
	if err := provider.Destroy(ctx, c.layout.spec, event.Discard); err != nil {
		return err
	}
	return errors.Join(os.RemoveAll(c.Kubeconfig), os.RemoveAll(c.KubectlPath()))
}

// PowerOn starts the hosts whose containers have ended in a reboot.
func (c *Cluster) PowerOn(ctx context.Context) error {
	provider, err := c.provider()
	for _, h := range c.Inventory.Hosts {
		if err == nil {
			err = provider.PowerOn(ctx, c.layout.spec, h.Name)
		}
	}
	return err
}

func (c *Cluster) provider() (*local.Provider, error) {
	runc, err := c.artifact("runc")
	if err != nil {
		return nil, err
	}
	return local.New(local.Options{
		StateDir: c.options.Dir, CacheDir: c.options.Cache, Runc: c.bundle.Path(runc), Log: c.options.Log,
		Release: "trixie", Packages: []string{"containerd", "haproxy", "runc"},
	}), nil
}

func (c *Cluster) artifact(name string) (bundle.Artifact, error) {
	a, ok := c.bundle.Artifact(name)
	if !ok {
		return a, fmt.Errorf("the %s bundle has no artifact %s; run: make bundle", c.options.Version, name)
	}
	return a, nil
}
