package kubeadm

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"clusterctl/provision"
	"clusterctl/provision/event"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

// imageDir holds the image archives on each host.
const imageDir = "/opt/images/"

func (c *Cluster) createHosts(ctx context.Context) error {
	create := c.createContainers
	if c.options.Machine != nil {
		create = c.uploadPrograms
	}
	if err := create(ctx); err != nil {
		return err
	}
	kubectl, err := c.artifact("kubectl")
	if err != nil {
		return err
	}
	return os.Symlink(c.bundle.Path(kubectl), c.KubectlPath())
}

// uploadPrograms gives an existing machine the files that container hosts share.
func (c *Cluster) uploadPrograms(ctx context.Context) error {
	files, err := c.programFiles(ctx)
	if err != nil {
		return err
	}
	return c.install(ctx, c.options.Machine.Name, files, "true")
}

func (c *Cluster) programFiles(ctx context.Context) (files []host.File, err error) {
	programs, err := c.programs(ctx)
	for _, p := range programs {
		info, err := os.Stat(p.Source)
		if err != nil {
			return nil, err
		}
		files = append(files, host.File{
			Path: p.Path, Mode: p.Mode, Size: info.Size(), SHA256: p.SHA256, Open: func() (io.ReadCloser, error) { return os.Open(p.Source) },
		})
	}
	return files, err
}

func (c *Cluster) createContainers(ctx context.Context) error {
	provider, err := c.provider()
	if err != nil {
		return err
	}
	// With an empty cache, debootstrap runs while kubeadm is built. A spec without hosts creates only what hosts share.
	empty := *c.layout.spec
	empty.Spec.ControlPlane.Hosts = nil
	shared := make(chan error, 1)
	go func() {
		_, err := provider.Ensure(ctx, &empty, event.Discard)
		shared <- err
	}()
	programs, err := c.programs(ctx)
	if err := errors.Join(err, <-shared); err != nil {
		return err
	}
	_, err = provider.WithPrograms(programs).Ensure(ctx, c.layout.spec, event.Discard)
	return err
}

// programs returns the large files. The hosts share them in a file system layer, so nothing is uploaded.
func (c *Cluster) programs(ctx context.Context) ([]provision.Program, error) {
	var programs []provision.Program
	for _, p := range []struct {
		artifact, path string
		mode           fs.FileMode
	}{
		{"kubelet", "/usr/bin/kubelet", 0o755},
		{"kubectl", "/usr/bin/kubectl", 0o755},
		{"cni-bridge", "/opt/cni/bin/bridge", 0o755},
		{"cni-host-local", "/opt/cni/bin/host-local", 0o755},
		{"cni-loopback", "/opt/cni/bin/loopback", 0o755},
		{"cni-portmap", "/opt/cni/bin/portmap", 0o755},
		{"coredns-image", imageDir + "coredns.tar", 0o644},
		{"pause-image", imageDir + "pause.tar", 0o644},
	} {
		a, err := c.artifact(p.artifact)
		if err != nil {
			return nil, err
		}
		programs = append(programs, provision.Program{Path: p.path, Mode: p.mode, SHA256: a.SHA256, Source: c.bundle.Path(a)})
	}
	dir, err := c.build(ctx)
	if err != nil {
		return nil, err
	}
	for _, p := range []provision.Program{
		{Path: "/usr/bin/" + kubeadmBinary, Mode: 0o755},
		{Path: imageDir + workerArchive, Mode: 0o644},
		{Path: imageDir + controlPlaneArchive, Mode: 0o644},
	} {
		p.Source = filepath.Join(dir, filepath.Base(p.Path))
		if p.SHA256, err = checksum(p.Source); err != nil {
			return nil, err
		}
		programs = append(programs, p)
	}
	return programs, nil
}

func checksum(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	sum := sha256.New()
	_, err = io.Copy(sum, f)
	return hex.EncodeToString(sum.Sum(nil)), errors.Join(err, f.Close())
}

// waitForBoot also points a container's resolver at this machine, so that queries for outside names fail at once.
const waitForBoot = `systemctl is-system-running --wait || true
[ -h /etc/resolv.conf ] || echo "nameserver ${SSH_CONNECTION%% *}" >/etc/resolv.conf`

func (c *Cluster) configureHosts(ctx context.Context) error {
	return fanout.Each(ctx, len(c.Inventory.Hosts), c.Inventory.Hosts, func(_ int, h inventory.Host) error {
		if _, err := c.Shell(ctx, h.Name, waitForBoot); err != nil {
			return err
		}
		switch h.Role {
		case balancerRole:
			return c.startBalancer(ctx)
		case spareRole:
			return c.configureSpare(ctx, h)
		case inventory.Etcd:
			return c.startEtcd(ctx, h)
		default:
			return c.configureNode(ctx, h)
		}
	})
}

// Shell runs a script with "sh -e" as root on a host, and returns its trimmed standard output.
func (c *Cluster) Shell(ctx context.Context, name, script string) (string, error) {
	h, err := c.Hosts.Get(name)
	if err != nil {
		return "", err
	}
	res, err := h.Run(ctx, host.Cmd{Args: []string{"sh", "-ec", script}})
	return strings.TrimSpace(string(res.Stdout)), err
}

// install writes files to a host and then runs a script there.
func (c *Cluster) install(ctx context.Context, name string, files []host.File, script string) error {
	h, err := c.Hosts.Get(name)
	if err != nil {
		return err
	}
	if err := h.Put(ctx, files...); err != nil {
		return err
	}
	_, err = c.Shell(ctx, name, script)
	return err
}
