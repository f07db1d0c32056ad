package kubeadm

import (
	"context"
	"fmt"
	"io"

	"clusterctl/e2e/hosttest"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

const startEtcd = `for name in etcd-ca etcd-server etcd-peer apiserver-etcd-client; do
  kubeadm init phase certs $name --cert-dir /etc/etcd/pki --kubernetes-version %s
done
ln -s etcd /usr/local/bin/etcdctl
systemctl disable --now containerd haproxy
systemctl enable --now etcd`

// startEtcd runs the external etcd as a systemd service.
func (c *Cluster) startEtcd(ctx context.Context, h inventory.Host) error {
	a, err := c.artifact("etcd")
	if err != nil {
		return err
	}
	files, err := renderFiles(h, asset{"etcd.service", "/etc/systemd/system/etcd.service"})
	if err != nil {
		return err
	}
	files = append(files, host.File{
		Path: "/usr/local/bin/etcd", Mode: 0o755, Size: a.Size, SHA256: a.SHA256,
		Open: func() (io.ReadCloser, error) { return c.bundle.Open(a) },
	})
	return c.install(ctx, h.Name, files, fmt.Sprintf(startEtcd, c.options.Version))
}

// etcdClientFiles returns what an API server needs to reach the external etcd. The CA's key stays on the etcd host.
func (c *Cluster) etcdClientFiles(ctx context.Context) ([]host.File, error) {
	var files []host.File
	for _, name := range []string{"etcd/ca.crt", "apiserver-etcd-client.crt", "apiserver-etcd-client.key"} {
		text, err := c.Shell(ctx, EtcdHost, "cat /etc/etcd/pki/"+name)
		if err != nil {
			return nil, err
		}
		files = append(files, hosttest.Content("/etc/kubernetes/pki/"+name, 0o600, []byte(text+"\n")))
	}
	return files, nil
}
