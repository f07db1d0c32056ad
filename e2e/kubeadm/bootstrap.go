package kubeadm

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"os"
	"slices"

	"clusterctl/e2e/hosttest"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

const (
	configPath = "/root/kubeadm.yaml"
	// preflightFlags tolerate this machine's kernel, cgroup version, swap and CPU count.
	preflightFlags = " --ignore-preflight-errors=SystemVerification,Swap,NumCPU"
)

// initialize runs kubeadm init on the first control-plane host and saves the admin kubeconfig.
func (c *Cluster) initialize(ctx context.Context) error {
	if err := c.writeControlPlaneFiles(ctx); err != nil {
		return err
	}
	config, err := c.initConfiguration(ctx)
	if err != nil {
		return err
	}
	first := c.Inventory.Hosts[0].Name
	files := []host.File{hosttest.Content(configPath, 0o600, config)}
	if err := c.install(ctx, first, files, "kubeadm init --skip-phases=addon/coredns --config "+configPath+preflightFlags+" >/root/kubeadm.log"); err != nil {
		return err
	}
	admin, err := c.Shell(ctx, first, "cat /etc/kubernetes/admin.conf")
	if err != nil {
		return err
	}
	return os.WriteFile(c.Kubeconfig, []byte(admin+"\n"), 0o600)
}

// writeControlPlaneFiles distributes the files that the ClusterConfiguration refers to.
func (c *Cluster) writeControlPlaneFiles(ctx context.Context) error {
	files := slices.Clone(c.options.Files)
	if c.options.Encrypt {
		key := make([]byte, 32)
		_, _ = rand.Read(key) // It never fails.
		text, err := render("encryption.yaml", base64.StdEncoding.EncodeToString(key))
		if err != nil {
			return err
		}
		files = append(files, hosttest.Content(encryptionPath, 0o600, text))
	}
	if c.options.ExternalEtcd {
		client, err := c.etcdClientFiles(ctx)
		if err != nil {
			return err
		}
		files = append(files, client...)
	}
	return fanout.Each(ctx, c.options.ControlPlanes, c.Inventory.ControlPlanes(), func(_ int, plane inventory.Host) error {
		h, err := c.Hosts.Get(plane.Name)
		if err != nil {
			return err
		}
		return h.Put(ctx, files...)
	})
}

// join adds the workers in parallel and the control planes in turn, because etcd admits one learner at a time.
func (c *Cluster) join(ctx context.Context) error {
	if len(c.Nodes()) == 1 {
		return nil
	}
	command, err := c.Shell(ctx, c.Inventory.Hosts[0].Name, "kubeadm token create --print-join-command")
	if err != nil {
		return err
	}
	command += preflightFlags + " >/root/kubeadm.log"
	jobs := []func() error{func() error { return c.joinControlPlanes(ctx, command) }}
	for _, h := range c.Inventory.Workers() {
		jobs = append(jobs, func() error {
			_, err := c.Shell(ctx, h.Name, command)
			return err
		})
	}
	return fanout.Each(ctx, len(jobs), jobs, func(_ int, job func() error) error { return job() })
}

func (c *Cluster) joinControlPlanes(ctx context.Context, command string) error {
	planes := c.Inventory.ControlPlanes()
	if len(planes) == 1 {
		return nil
	}
	key, err := c.Shell(ctx, planes[0].Name, "out=$(kubeadm init phase upload-certs --upload-certs --config "+configPath+`); echo "$out" | tail -n 1`)
	if err != nil {
		return err
	}
	for _, h := range planes[1:] {
		if _, err := c.Shell(ctx, h.Name, command+" --control-plane --certificate-key "+key); err != nil {
			return err
		}
		if c.options.Workers == 0 {
			if _, err := c.Kubectl(ctx, "taint", "node", h.Name, "node-role.kubernetes.io/control-plane-"); err != nil {
				return err
			}
		}
	}
	return nil
}
