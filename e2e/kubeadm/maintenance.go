package kubeadm

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"clusterctl/components/bundle"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

// stageDir holds the files of the next version on each host.
const stageDir = "/opt/next/"

// Stage puts the binaries and images of another version on the nodes, and names those images in kubeadm's configuration.
func (c *Cluster) Stage(ctx context.Context, version string) error {
	before, err := c.imageNames()
	if err != nil {
		return err
	}
	c.options.Version = version
	if c.bundle, err = bundle.Open(filepath.Join(c.options.Cache, "bundles"), version, "linux", "amd64"); err != nil {
		return err
	}
	all, err := c.programFiles(ctx)
	if err != nil {
		return err
	}
	err = fanout.Each(ctx, len(c.Nodes()), c.Nodes(), func(_ int, h inventory.Host) error {
		var files []host.File
		for _, f := range all {
			if name := filepath.Base(f.Path); slices.Contains([]string{kubeadmBinary, "kubelet", "coredns.tar", archiveOf(h)}, name) {
				f.Path = stageDir + name
				files = append(files, f)
			}
		}
		return c.install(ctx, h.Name, files, "for archive in "+stageDir+"*.tar; do ctr --namespace k8s.io images import $archive; rm $archive; done")
	})
	after, errNames := c.imageNames()
	config, errConfig := c.Kubectl(ctx, "get", "--namespace=kube-system", "configmap/kubeadm-config", "--output=yaml")
	if err := errors.Join(err, errNames, errConfig); err != nil {
		return err
	}
	return c.Apply(ctx, []byte(strings.NewReplacer(before.EtcdTag, after.EtcdTag, before.CoreDNSTag, after.CoreDNSTag).Replace(config)))
}

// Upgrade moves the nodes to the staged version one by one, as
// https://kubernetes.io/docs/tasks/administer-cluster/kubeadm/kubeadm-upgrade/ describes.
func (c *Cluster) Upgrade(ctx context.Context) error {
	const newerCoreDNS = ",CoreDNSUnsupportedPlugins,CoreDNSMigration" // kubeadm does not know the bundle's version.
	var planes, nodes []step
	for i, h := range c.Nodes() {
		verb := "node"
		if i == 0 {
			verb = "apply --yes " + c.options.Version
		}
		upgrade := c.shellStep("run kubeadm upgrade", h, "ln -sf "+stageDir+"kubeadm /usr/bin; kubeadm upgrade "+verb+preflightFlags+newerCoreDNS+" >>/root/kubeadm.log")
		if h.Role == inventory.ControlPlane {
			planes = append(planes, upgrade)
		} else {
			nodes = append(nodes, repeated(upgrade)) // An API server may still be restarting.
		}
		nodes = append(nodes, c.kubectlStep("drain", h.Name, "--ignore-daemonsets"),
			c.shellStep("restart the kubelet", h, "mv "+stageDir+"kubelet /usr/bin; systemctl daemon-reload; systemctl restart kubelet"),
			c.kubectlStep("wait", "node/"+h.Name, "--for=jsonpath={.status.nodeInfo.kubeletVersion}="+c.options.Version))
		if h.Role == inventory.ControlPlane {
			nodes = append(nodes, c.controlPlaneReady(h))
		}
		nodes = append(nodes, c.kubectlStep("uncordon", h.Name))
	}
	return c.run(ctx, append(slices.Concat(planes, nodes), step{"wait for the cluster", c.AwaitReady}))
}

// RenewCertificates follows https://kubernetes.io/docs/tasks/administer-cluster/kubeadm/kubeadm-certs/ on each control plane.
// That page waits 20 seconds for the static pods to stop, and 20 for them to start. This continues as soon as they have.
func (c *Cluster) RenewCertificates(ctx context.Context) error {
	var steps []step
	for _, h := range c.Inventory.ControlPlanes() {
		steps = append(steps,
			c.shellStep("renew the certificates", h, "kubeadm certs renew all; mkdir -p /root/stopped; mv /etc/kubernetes/manifests/*.yaml /root/stopped"),
			repeated(c.shellStep("the static pods have stopped", h, "! pgrep '^(etcd|kube-(api|con|sch))'")),
			c.shellStep("start the static pods", h, "mv /root/stopped/*.yaml /etc/kubernetes/manifests"),
			c.controlPlaneReady(h))
	}
	return c.run(ctx, steps)
}

func (c *Cluster) shellStep(name string, h inventory.Host, script string) step {
	return step{name + " on " + h.Name, func(ctx context.Context) error {
		_, err := c.Shell(ctx, h.Name, script)
		return err
	}}
}

func (c *Cluster) controlPlaneReady(h inventory.Host) step {
	return repeated(c.shellStep("the control plane is ready", h,
		"for at in 6443/readyz 10257/healthz 10259/healthz; do curl --fail --insecure --silent https://127.0.0.1:$at; done"))
}

// kubectlStep is repeated, because the API can be unavailable during an upgrade.
func (c *Cluster) kubectlStep(args ...string) step {
	return repeated(step{fmt.Sprint("kubectl ", args), func(ctx context.Context) error {
		_, err := c.Kubectl(ctx, args...)
		return err
	}})
}

// repeated returns a step that runs until it succeeds.
func repeated(s step) step {
	return step{s.name, func(ctx context.Context) error { return await(ctx, s.name, s.run) }}
}
