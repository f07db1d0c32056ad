package kubeadm

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"clusterctl/provision/inventory"
)

// facts are the properties of this machine that the nodes' configuration must respect. All hosts share them.
type facts struct {
	CgroupV2    bool
	SysResource bool // CAP_SYS_RESOURCE, which is needed to lower OOM scores
	Swap        bool
}

// probeFacts prints a word for each fact that holds. CAP_SYS_RESOURCE is capability 24.
const probeFacts = `[ ! -e /sys/fs/cgroup/cgroup.controllers ] || echo cgroup2
[ $((0x$(sed -n 's/^CapEff:\s*//p' /proc/self/status) >> 24 & 1)) = 0 ] || echo resource
[ $(wc -l </proc/swaps) -le 1 ] || echo swap`

func (c *Cluster) facts(ctx context.Context, name string) (facts, error) {
	out, err := c.Shell(ctx, name, probeFacts)
	words := strings.Fields(out)
	return facts{CgroupV2: slices.Contains(words, "cgroup2"), SysResource: slices.Contains(words, "resource"), Swap: slices.Contains(words, "swap")}, err
}

const startNode = `sysctl --load /etc/sysctl.d/k8s.conf
mkdir -p /etc/kubernetes/manifests /etc/cni/net.d
systemctl disable --now haproxy || true
systemctl enable kubelet
systemctl restart containerd
for archive in pause.tar coredns.tar %s; do ctr --namespace k8s.io images import %s$archive; done
ctr --namespace k8s.io images tag %s %s`

// configureNode leaves a host as it is just before kubeadm runs.
func (c *Cluster) configureNode(ctx context.Context, h inventory.Host) error {
	f, err := c.facts(ctx, h.Name)
	if err != nil {
		return err
	}
	names, err := c.imageNames()
	if err != nil {
		return err
	}
	files, err := renderFiles(struct {
		facts
		imageNames
	}{f, names},
		asset{"containerd.toml", "/etc/containerd/config.toml"},
		asset{"kubelet.service", "/usr/lib/systemd/system/kubelet.service"},
		asset{"10-kubeadm.conf", "/usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf"},
		asset{"kubelet.default", "/etc/default/kubelet"},
		asset{"sysctl.conf", "/etc/sysctl.d/k8s.conf"},
	)
	if err != nil {
		return err
	}
	return c.install(ctx, h.Name, files, fmt.Sprintf(startNode, archiveOf(h), imageDir, names.Pause, kubeadmPause+" "+olderKubeadmPause))
}

func (c *Cluster) configureSpare(ctx context.Context, h inventory.Host) error {
	if err := c.configureNode(ctx, h); err != nil {
		return err
	}
	_, err := c.Shell(ctx, h.Name, `systemctl disable --now kubelet containerd
rm -rf /usr/lib/systemd/system/kubelet.service* /usr/lib/systemd/system/containerd.service /run/containerd/containerd.sock; systemctl daemon-reload`)
	return err
}

func archiveOf(h inventory.Host) string {
	if h.Role == inventory.ControlPlane {
		return controlPlaneArchive
	}
	return workerArchive
}
