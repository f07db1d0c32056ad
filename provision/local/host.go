package local

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/containerd/go-runc"
	"github.com/moby/sys/capability"
	"github.com/moby/sys/mountinfo"

	"clusterctl/provision"
	"clusterctl/provision/event"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// maker has what all hosts of one Ensure share.
type maker struct {
	*Provider
	layout  layout
	claim   claim
	machine machine
	keys    keys
	layers  []string
	to      event.Sink
}

// ensureHost makes one host, starts one that is off, or looks after one that runs.
func (m maker) ensureHost(ctx context.Context, h inventory.Host) error {
	if m.onStandby(m.layout, h.Name) {
		return nil
	}
	began := time.Now()
	verb, err := m.verb(ctx, m.layout, h.Name)
	if err != nil {
		return err
	}
	text := fmt.Sprintf("%s host %s (%s)", verb, h.Name, h.Address)
	step(m.to, event.StepStart, h.Name, text, 0, nil)
	err = m.bring(ctx, h, verb)
	if verb == provision.Keep && errors.Is(err, errEnded) {
		// It was ending when it was looked at: a run that was killed had cut its power just before.
		err = m.bring(ctx, h, provision.Start)
	}
	step(m.to, event.StepEnd, h.Name, text, time.Since(began), err)
	m.opts.Log.DebugContext(ctx, "host ensured", "host", h.Name, "verb", verb, "took", time.Since(began), "error", err)
	return err
}

func (m maker) bring(ctx context.Context, h inventory.Host, verb provision.Verb) error {
	if err := m.switchOn(ctx, h, verb); err != nil {
		return err
	}
	return m.waitForSSH(ctx, m.layout, h)
}

// switchOn boots a host unless the verb is Keep.
func (m maker) switchOn(ctx context.Context, h inventory.Host, verb provision.Verb) error {
	d := m.disk(m.layout, h.Name)
	if verb != provision.Keep {
		if err := m.powerOff(ctx, m.layout, h.Name); err != nil {
			return fmt.Errorf("cannot clean up host %s before starting it: %w", h.Name, err)
		}
		layers, err := d.prepare(m.layers, h.Address)
		if err != nil {
			return err
		}
		if err := d.mount(layers); err != nil {
			return err
		}
	}
	if err := ensurePort(m.layout, h); err != nil {
		return err
	}
	if err := writeIdentity(d.rootfs(), m.layout, h, m.keys); err != nil {
		return err
	}
	if verb != provision.Keep {
		if err := m.boot(ctx, h); err != nil {
			return err
		}
	}
	return os.RemoveAll(d.path(standbyMarker))
}

// verb says what a host that the spec names needs.
func (p *Provider) verb(ctx context.Context, l layout, host string) (provision.Verb, error) {
	if !isDir(p.disk(l, host).dir) {
		return provision.Create, nil
	}
	running, err := p.running(ctx, l, host)
	if running {
		return provision.Keep, err
	}
	return provision.Start, err
}

// removeHost deletes a host and everything of it.
func (p *Provider) removeHost(ctx context.Context, l layout, host string) error {
	if err := p.powerOff(ctx, l, host); err != nil {
		return err
	}
	if err := removePort(l, host); err != nil {
		return err
	}
	return p.disk(l, host).remove(filepath.Join(p.removedDir(l), host))
}

// modulesDir has the kernel's modules, where the machine has any.
const modulesDir = "/lib/modules"

// errNotRoot is what everybody but root hears.
var errNotRoot = remedy.With(errors.New("local hosts need root"), remedy.Do("run the same command as root"))

// machine is what hosts depend on and this machine may or may not have.
type machine struct {
	capabilities []string // of this process, as the OCI runtime specification spells them
	modules      bool     // /lib/modules is there
}

// inspect looks at this machine and refuses one that cannot run hosts.
func (p *Provider) inspect() (machine, error) {
	if os.Geteuid() != 0 {
		return machine{}, errNotRoot
	}
	if _, err := exec.LookPath(p.opts.Runc); err != nil {
		if errors.Is(err, os.ErrPermission) {
			return machine{}, fmt.Errorf("local hosts need runc, but the bundle's runc binary lacks execute permission or is on a noexec file system: %w", err)
		}
		err = fmt.Errorf("local hosts need runc, but the bundle's runc binary is unusable: %w", err)
		if p.opts.Runc == "" {
			err = errors.New("local hosts need runc, but no bundle that contains runc was found")
		}
		return machine{}, remedy.With(err, remedy.Do("build the bundle for the spec's Kubernetes version").Run("clusterctl", "bundle", "build", "--kubernetes", "VERSION"))
	}
	mounts, err := mountinfo.GetMounts(mountinfo.FSTypeFilter("cgroup", "cgroup2"))
	if err != nil {
		return machine{}, fmt.Errorf("cannot list cgroups: %w", err)
	}
	if err := checkCgroups(mounts); err != nil {
		return machine{}, err
	}
	caps, err := capability.NewPid2(0)
	if err == nil {
		err = caps.Load()
	}
	if err != nil {
		return machine{}, fmt.Errorf("cannot read the Linux capabilities of the clusterctl process: %w", err)
	}
	m := machine{modules: isDir(modulesDir)}
	for _, c := range capability.ListKnown() {
		if c == capability.CAP_SYS_TIME { // the clock is the machine's
			continue
		}
		if caps.Get(capability.EFFECTIVE, c) && caps.Get(capability.BOUNDING, c) {
			m.capabilities = append(m.capabilities, "CAP_"+strings.ToUpper(c.String()))
		}
	}
	slices.Sort(m.capabilities)
	return m, nil
}

// checkCgroups wants what systemd in a host needs: cgroup v2, or v1 with systemd's own hierarchy.
func checkCgroups(mounts []*mountinfo.Info) error {
	for _, m := range mounts {
		v2 := m.FSType == "cgroup2" && m.Mountpoint == cgroupRoot
		if v2 || slices.Contains(strings.Split(m.VFSOptions, ","), "name=systemd") {
			return nil
		}
	}
	dir := filepath.Join(cgroupRoot, "systemd")
	return remedy.With(errors.New("cannot create local hosts: systemd's cgroup hierarchy is not mounted"), remedy.Do("run").RunScript("mkdir -p %s && mount -t cgroup -o none,name=systemd cgroup %s", dir, dir))
}

// console is a host's standard streams: nothing to read, and a file for what it says, so that
// no end of a pipe is in this process.
type console struct{ in, out *os.File }

var _ runc.IO = (*console)(nil)

func openConsole(path string) (*console, error) {
	in, err := os.Open(os.DevNull)
	if err != nil {
		return nil, err
	}
	out, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
	if err != nil {
		in.Close()
		return nil, err
	}
	return &console{in, out}, nil
}

// Set gives the streams to runc, which hands them on to the host.
func (c *console) Set(cmd *exec.Cmd) { cmd.Stdin, cmd.Stdout, cmd.Stderr = c.in, c.out, c.out }

// Close closes our ends; the host keeps its own.
func (c *console) Close() error {
	c.in.Close()
	return c.out.Close()
}

// Stdin gives nothing: the streams are files.
func (c *console) Stdin() io.WriteCloser { return nil }

// Stdout gives nothing: the streams are files.
func (c *console) Stdout() io.ReadCloser { return nil }

// Stderr gives nothing: the streams are files.
func (c *console) Stderr() io.ReadCloser { return nil }
