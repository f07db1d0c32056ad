package local

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"

	"github.com/containerd/go-runc"
	"github.com/opencontainers/runtime-spec/specs-go"
	"golang.org/x/sys/unix"

	"clusterctl/provision/inventory"
)

// runtime gives runc with a state directory for one cluster. The directory is under /run: after
// a boot of this machine no container is left, and none is remembered. Setpgid keeps Ctrl-C from
// runc, and runc does not outlive this process; what it was at is cleared by the next.
func (p *Provider) runtime(l layout) *runc.Runc {
	return &runc.Runc{Command: p.opts.Runc, Root: p.runtimeDir(l), Setpgid: true, PdeathSignal: syscall.SIGKILL}
}

func (p *Provider) runtimeDir(l layout) string { return filepath.Join(runDir, l.cluster) }

// removedDir has disks that are being deleted.
func (p *Provider) removedDir(l layout) string { return filepath.Join(p.clusterDir(l), "removed") }

func (p *Provider) disk(l layout, host string) disk {
	return disk{filepath.Join(p.clusterDir(l), "hosts", host)}
}

// running says whether a host runs as it should: its init is alive, in the network namespace of
// its name, on the overlay that we see. Not to know is an error: a host that is taken for dead is
// killed.
func (p *Provider) running(ctx context.Context, l layout, host string) (bool, error) {
	// runc writes the file last; without it, a start was interrupted.
	_, err := os.Stat(filepath.Join(p.runtimeDir(l), host, "state.json"))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("cannot inspect host %s: %w", host, err)
	}
	c, err := p.containerState(ctx, l, host)
	if err != nil {
		return false, fmt.Errorf("cannot inspect host %s: %w", host, errors.Join(ctx.Err(), err))
	}
	if c.Status != "running" {
		return false, nil
	}
	if mounted, err := p.disk(l, host).mounted(); err != nil || !mounted {
		return false, err
	}
	have, err := os.Stat(filepath.Join("/proc", strconv.Itoa(c.Pid), "ns/net"))
	if err != nil {
		return false, nil // it ended just now
	}
	want, err := os.Stat(netnsPath(l.namespace(host)))
	return err == nil && os.SameFile(have, want), nil
}

// containerState queries runc. If runc is not installed, it reads the init process from runc's record, so that a cluster
// can be inspected and deleted without a bundle. The caller must check that this process still belongs to the host.
func (p *Provider) containerState(ctx context.Context, l layout, host string) (*runc.Container, error) {
	if _, err := exec.LookPath(cmp.Or(p.opts.Runc, runc.DefaultCommand)); err == nil {
		return p.runtime(l).State(ctx, host)
	}
	path := filepath.Join(p.runtimeDir(l), host, "state.json")
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var record struct {
		Init int `json:"init_process_pid"`
	}
	if err := json.Unmarshal(data, &record); err != nil || record.Init == 0 {
		return nil, errors.Join(fmt.Errorf("its state file %s is corrupt, so clusterctl cannot tell whether the host is running", path), err)
	}
	return &runc.Container{ID: host, Pid: record.Init, Status: "running"}, nil
}

// boot writes a host's bundle and starts its init, which outlives this process. runc holds the
// claim too (and keeps it from the host): should this process be killed, the next one waits for
// runc to be gone.
func (m maker) boot(ctx context.Context, h inventory.Host) error {
	l, d := m.layout, m.disk(m.layout, h.Name)
	config, err := json.MarshalIndent(ociConfig(container{
		hostname: h.Name, netns: netnsPath(l.namespace(h.Name)), cgroupPath: cgroupName(l.cluster, h.Name), dir: d.dir,
	}, m.machine), "", "  ")
	if err != nil {
		return fmt.Errorf("internal error: cannot generate the container configuration for host %s: %w", h.Name, err)
	}
	if err := writeFile(d.path("config.json"), config, 0o600); err != nil {
		return err
	}
	console, err := openConsole(d.path("console.log"))
	if err != nil {
		return fmt.Errorf("cannot open the console of host %s: %w", h.Name, err)
	}
	defer console.Close()
	if _, err := m.runtime(l).Run(ctx, h.Name, d.dir, &runc.CreateOpts{IO: console, Detach: true, ExtraFiles: []*os.File{m.claim.dir}}); err != nil {
		said, _ := os.ReadFile(d.path("console.log"))
		if said = bytes.TrimSpace(said); len(said) > 0 && ctx.Err() == nil {
			return fmt.Errorf("cannot start host %s: %s", h.Name, said)
		}
		return fmt.Errorf("cannot start host %s: %w: %s", h.Name, errors.Join(ctx.Err(), err), said)
	}
	return nil
}

// powerOff ends a host at once, as a power cut does: nothing of it is told, the disk stays. It
// also takes away what a start left half made, and is content when there is nothing.
func (p *Provider) powerOff(ctx context.Context, l layout, host string) error {
	var errs []error
	group := cgroupName(l.cluster, host)
	if isDir(filepath.Join(p.runtimeDir(l), host)) {
		// With init goes its PID namespace, at once: nobody inside sees the others die. This goes
		// wrong when init is dead or never was; then the rest is done by what follows.
		if err := p.runtime(l).Kill(ctx, host, int(unix.SIGKILL), nil); err != nil {
			p.opts.Log.DebugContext(ctx, "init not killed", "host", host, "error", err)
		}
	}
	errs = append(errs, killCgroup(ctx, group))
	errs = append(errs, removeCgroup(ctx, group), p.forget(ctx, l, host), p.disk(l, host).unmount())
	return errors.Join(errs...)
}

// forget removes runc's record of a host without processes and cgroups. There is nothing else
// that runc would do, so it goes without runc too: a cluster can be destroyed when the bundle
// with runc is gone.
func (p *Provider) forget(ctx context.Context, l layout, host string) error {
	dir := filepath.Join(p.runtimeDir(l), host)
	if !isDir(dir) {
		return nil
	}
	if err := p.runtime(l).Delete(ctx, host, &runc.DeleteOpts{Force: true}); err != nil {
		p.opts.Log.DebugContext(ctx, "container not deleted", "host", host, "error", err)
	}
	return removeAll(dir)
}

// container is what differs between the OCI configurations of two hosts.
type container struct {
	hostname   string
	netns      string // path
	cgroupPath string
	dir        string // has the root file system and the disks
}

// disks are directories of a host that are real ones instead of a part of its overlay: overlayfs
// cannot be stacked under containerd's, and databases want the file system itself.
func disks() map[string]string {
	return map[string]string{
		"containerd": "/var/lib/containerd",
		"etcd":       "/var/lib/etcd",
		"kubelet":    "/var/lib/kubelet",
	}
}

// diskPaths gives where the disks are inside a host, sorted.
func diskPaths() []string {
	var paths []string
	for _, p := range disks() {
		paths = append(paths, p)
	}
	slices.Sort(paths)
	return paths
}

//go:embed init.sh
var initScript string

// ociConfig makes a host of a container: systemd as process 1 with everything that the caller may
// do, nothing hidden and nothing filtered. It is for clusters that a person runs on their own
// machine; a host is no security boundary. It holds on cgroup v1 and v2 alike, and has no resource
// limits, since setting them needs CAP_SYS_RESOURCE.
func ociConfig(c container, m machine) *specs.Spec {
	return &specs.Spec{
		Version:  specs.Version,
		Hostname: c.hostname,
		Root:     &specs.Root{Path: "rootfs"},
		Process: &specs.Process{
			Args: []string{"/bin/sh", "-c", initScript},
			Cwd:  "/",
			// systemd reads the variable: https://systemd.io/CONTAINER_INTERFACE
			Env: []string{"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "container=oci"},
			Capabilities: &specs.LinuxCapabilities{
				Bounding: m.capabilities, Effective: m.capabilities, Permitted: m.capabilities,
			},
		},
		Mounts: ociMounts(c, m),
		Linux: &specs.Linux{
			Namespaces: []specs.LinuxNamespace{
				{Type: specs.PIDNamespace}, {Type: specs.IPCNamespace}, {Type: specs.UTSNamespace},
				{Type: specs.MountNamespace}, {Type: specs.CgroupNamespace},
				{Type: specs.NetworkNamespace, Path: c.netns},
			},
			CgroupsPath:       c.cgroupPath,
			RootfsPropagation: "shared",
			Resources:         &specs.LinuxResources{Devices: []specs.LinuxDeviceCgroup{{Allow: true, Access: "rwm"}}},
		},
	}
}

// ociMounts shares every mount with the mounts below it (rshared): pods with HostToContainer or
// Bidirectional volumes need that. systemd does it at boot on a machine, not in a container, and
// rootfsPropagation covers / alone.
func ociMounts(c container, m machine) []specs.Mount {
	mounts := []specs.Mount{
		{Destination: "/proc", Type: "proc", Source: "proc", Options: []string{"rshared"}},
		{Destination: "/dev", Type: "tmpfs", Source: "tmpfs", Options: []string{"nosuid", "strictatime", "mode=755", "size=65536k", "rshared"}},
		{Destination: "/dev/pts", Type: "devpts", Source: "devpts", Options: []string{"nosuid", "noexec", "newinstance", "ptmxmode=0666", "mode=0620", "gid=5"}},
		{Destination: "/dev/shm", Type: "tmpfs", Source: "shm", Options: []string{"nosuid", "nodev", "mode=1777", "rshared"}},
		{Destination: "/dev/mqueue", Type: "mqueue", Source: "mqueue", Options: []string{"nosuid", "noexec", "nodev"}},
		{Destination: "/dev/kmsg", Type: "bind", Source: "/dev/kmsg", Options: []string{"bind", "rw"}}, // the kubelet reads it
		{Destination: "/sys", Type: "sysfs", Source: "sysfs", Options: []string{"nosuid", "noexec", "nodev", "rw", "rshared"}},
		{Destination: "/sys/fs/cgroup", Type: "cgroup", Source: "cgroup", Options: []string{"nosuid", "noexec", "nodev", "relatime", "rw", "rshared"}},
		{Destination: "/run", Type: "tmpfs", Source: "tmpfs", Options: []string{"nosuid", "nodev", "strictatime", "mode=755", "rshared"}},
		{Destination: "/tmp", Type: "tmpfs", Source: "tmpfs", Options: []string{"nosuid", "nodev", "strictatime", "mode=1777", "rshared"}},
	}
	if m.modules {
		mounts = append(mounts, specs.Mount{Destination: modulesDir, Type: "bind", Source: modulesDir, Options: []string{"rbind", "ro"}})
	}
	byPath := map[string]string{}
	for name, path := range disks() {
		byPath[path] = name
	}
	for _, path := range diskPaths() {
		mounts = append(mounts, specs.Mount{
			Destination: path, Type: "bind", Source: filepath.Join(c.dir, byPath[path]), Options: []string{"rbind", "rshared", "rw"},
		})
	}
	return mounts
}
