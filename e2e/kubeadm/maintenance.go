package kubeadm

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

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

// stopAPIServer is the upgrade guide's way to keep requests from stalling while etcd restarts.
const stopAPIServer = "pkill -TERM -x kube-apiserver; sleep 20"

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
			planes = append(planes, c.shellStep("stop the API server", h, stopAPIServer), upgrade)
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

func (c *Cluster) shellStep(name string, h inventory.Host, script string) step {
	return step{name + " on " + h.Name, func(ctx context.Context) error {
		_, err := c.Shell(ctx, h.Name, script)
		return err
	}}
}

// controlPlaneReady reads the static pods from the kubelet. A new kubelet may restart them, and their mirror pods and
// health endpoints describe the old ones until then.
func (c *Cluster) controlPlaneReady(h inventory.Host) step {
	return repeated(step{"the control plane is ready on " + h.Name, func(ctx context.Context) error {
		text, err := c.Kubectl(ctx, "get", "--raw", "/api/v1/nodes/"+h.Name+"/proxy/pods")
		if err != nil {
			return err
		}
		var pods corev1.PodList
		if err := json.Unmarshal([]byte(text), &pods); err != nil {
			return err
		}
		ready := slices.DeleteFunc(pods.Items, func(p corev1.Pod) bool { return p.Labels["tier"] != "control-plane" || podUnready(p) })
		if len(ready) < c.staticPods() {
			return fmt.Errorf("%d of %d static pods are ready", len(ready), c.staticPods())
		}
		return nil
	}})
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
