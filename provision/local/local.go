// Package local makes hosts on this machine: each is a runc container that boots systemd and
// sshd on an overlay of a small Debian tree, in a network namespace of its own. Whoever uses a
// host sees an SSH host and nothing of this package. It needs root, and works on cgroup v1 and
// v2.
//
// What it keeps where, for a cluster c:
//
//	/var/lib/clusterctl/local/c   whose the cluster is, and the hosts' disks
//	/run/clusterctl/local/c       runc's state
//	/run/netns/cc-*               the hosts' networks
//	cgroup /clusterctl/c          the hosts' processes
//	StateDir/ssh                  keys and known_hosts
//	CacheDir/base                 the Debian tree, shared by all clusters and kept
//	CacheDir/programs             programs that new hosts have from the start, likewise
package local

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"clusterctl/provision"
	"clusterctl/provision/event"
	"clusterctl/provision/fanout"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
	"clusterctl/provision/timescale"
)

const (
	dataDir = "/var/lib/clusterctl/local"
	runDir  = "/run/clusterctl/local"

	// parallel is how many hosts are worked on at the same moment.
	parallel = 8
)

// Options is what a Provider is made of.
type Options struct {
	StateDir string       // the cluster's own state directory; SSH keys are made in it
	CacheDir string       // for base trees; shared by clusters
	Runc     string       // path of the runc binary
	Log      *slog.Logger // nil: nothing is logged
	Release  string       // Debian's, of new hosts; empty: bookworm, which clusters of people have
	Packages []string     // of Debian, that new hosts have beside those that every host needs

	// SaveKnownHosts replaces the file at provision.KnownHostsPath. If it is nil, the provider writes the file.
	SaveKnownHosts func([]byte) error

	programs []provision.Program
}

// Provider makes hosts on this machine. It is safe for concurrent use; of two changes of one
// cluster at the same moment the second is refused.
type Provider struct{ opts Options }

var (
	_ provision.Provider = (*Provider)(nil)
	_ provision.Pruner   = (*Provider)(nil)

	_ provision.Discarder = (*Provider)(nil)
	_ provision.Remover   = (*Provider)(nil)
)

// New gives a provider. It touches nothing.
func New(o Options) *Provider {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	// The paths are recorded and given to others, who may be elsewhere.
	o.StateDir, o.CacheDir = absolute(o.StateDir), absolute(o.CacheDir)
	return &Provider{o}
}

// absolute leaves a path alone when this process's directory is gone; using it tells then.
func absolute(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		return abs
	}
	return path
}

// Inventory is Plan with the paths of the SSH key and of known_hosts. It is pure; the files are
// made by Ensure.
func (p *Provider) Inventory(_ context.Context, s *spec.Cluster) (inventory.Inventory, error) {
	inv, err := Plan(s)
	for i := range inv.Hosts {
		inv.Hosts[i].SSH.KeyPath = p.loginKeyPath()
		inv.Hosts[i].SSH.KnownHostsPath = p.knownHostsPath()
	}
	return inv, err
}

// Preview says what Ensure and Prune would do. Before the cluster exists it needs no root.
func (p *Provider) Preview(ctx context.Context, s *spec.Cluster) ([]provision.Change, error) {
	l, err := newLayout(s)
	if err != nil {
		return nil, err
	}
	changes, err := p.Removals(ctx, s)
	if err != nil {
		return nil, err
	}
	return changes, p.checkOverlap(l)
}

// Removals is Preview on whatever way this machine reaches the subnet.
func (p *Provider) Removals(ctx context.Context, s *spec.Cluster) ([]provision.Change, error) {
	l, err := newLayout(s)
	if err != nil {
		return nil, err
	}
	if err := p.checkOwner(l); err != nil {
		return nil, err
	}
	if err := p.checkAddresses(l); err != nil {
		return nil, err
	}
	base, err := p.previewBase()
	if err != nil {
		return nil, err
	}
	changes := []provision.Change{
		{Verb: presence(isDir(base)), Kind: "base tree", Name: filepath.Base(base), Detail: "Debian root file system shared by all local hosts, cached in " + p.opts.CacheDir},
		{Verb: presence(isNamespace(l.net)), Kind: "network", Name: l.net, Detail: l.subnetList()},
	}
	for _, h := range l.hosts.Hosts {
		verb, err := p.verb(ctx, l, h.Name)
		if err != nil {
			return nil, err
		}
		if p.onStandby(l, h.Name) {
			verb = provision.Keep
		}
		changes = append(changes, provision.Change{Verb: verb, Kind: "host", Name: h.Name, Detail: h.AddressList()})
	}
	if address := s.Spec.Provider.Local.PowerService(); s.Autoscales() {
		changes = append(changes, provision.Change{Verb: presence(isNamespace(l.net) && listening(address)), Kind: "power service", Name: address.String(), Detail: "starts and stops hosts for the autoscaler"})
	}
	extra, err := p.unnamed(l)
	for _, name := range extra {
		changes = append(changes, provision.Change{Verb: provision.Delete, Kind: "host", Name: name, Detail: "not in the spec"})
	}
	return changes, err
}

func presence(there bool) provision.Verb {
	if there {
		return provision.Keep
	}
	return provision.Create
}

// Ensure makes the hosts that are missing, starts those that are off, and returns when the sshd
// of each answers; systemd may still be at work then. Hosts outlive this process.
func (p *Provider) Ensure(ctx context.Context, s *spec.Cluster, to event.Sink) (inventory.Inventory, error) {
	return p.ensure(ctx, s, to, func(inventory.Host) bool { return false })
}

func (p *Provider) ensure(ctx context.Context, s *spec.Cluster, to event.Sink, skip func(inventory.Host) bool) (inventory.Inventory, error) {
	l, err := newLayout(s)
	if err != nil {
		return inventory.Inventory{}, err
	}
	m, err := p.inspect()
	if err != nil {
		return inventory.Inventory{}, err
	}
	c, err := p.create(ctx, l)
	if err != nil {
		return inventory.Inventory{}, err
	}
	defer c.release()
	if err := p.checkAddresses(l); err != nil {
		return inventory.Inventory{}, err
	}
	if err := p.checkOverlap(l); err != nil {
		return inventory.Inventory{}, err
	}
	if err := removeAll(p.removedDir(l)); err != nil {
		return inventory.Inventory{}, err
	}
	mk := maker{Provider: p, layout: l, claim: c, machine: m, to: to}
	if mk.keys, err = p.ensureKeys(p.withUnnamed(l)); err != nil {
		return inventory.Inventory{}, err
	}
	if p.needsLayers(l) {
		if mk.layers, err = p.ensureLayers(ctx, to); err != nil {
			return inventory.Inventory{}, err
		}
	}
	if err := p.ensureNetwork(l); err != nil {
		return inventory.Inventory{}, err
	}
	if err := p.ensurePowerService(l, s.Spec.Provider.Local.PowerService()); err != nil {
		return inventory.Inventory{}, err
	}
	if err := fanout.Each(ctx, parallel, slices.DeleteFunc(slices.Clone(l.hosts.Hosts), skip), func(_ int, h inventory.Host) error { return mk.ensureHost(ctx, h) }); err != nil {
		return inventory.Inventory{}, err
	}
	return p.Inventory(ctx, s)
}

// needsLayers is false if every host has its layers, so that starting an older cluster downloads no new base tree.
func (p *Provider) needsLayers(l layout) bool {
	for _, h := range l.hosts.Hosts {
		noted, err := os.ReadFile(p.disk(l, h.Name).path("base"))
		if err != nil || slices.ContainsFunc(strings.Split(string(noted), "\n"), func(layer string) bool { return !isDir(layer) }) {
			return true
		}
	}
	base, err := p.previewBase()
	return err != nil || !isDir(base)
}

// ensureNetwork makes what the hosts share, and records whose they are. A subnet that cannot be had is not recorded: the
// spec may name another one.
func (p *Provider) ensureNetwork(l layout) error {
	if err := ensureSwitch(l); err != nil {
		return err
	}
	return p.recordOwner(l)
}

// checkAddresses refuses a spec that gives hosts other addresses than they were made with.
func (p *Provider) checkAddresses(l layout) error {
	if err := p.checkSubnet(l); err != nil {
		return err
	}
	var errs []error
	for _, h := range l.hosts.Hosts {
		errs = append(errs, p.disk(l, h.Name).checkAddress(h))
	}
	return errors.Join(errs...)
}

// Stop cuts the power of one host: its processes are killed, its address answers no more, its
// disk stays. Ensure starts it again.
func (p *Provider) Stop(ctx context.Context, s *spec.Cluster, host string) error {
	l, err := newLayout(s)
	if err != nil {
		return err
	}
	c, err := p.claim(ctx, l)
	if err != nil {
		return err
	}
	defer c.release()
	if !isDir(p.disk(l, host).dir) {
		return fmt.Errorf("stop host %s: cluster %s has no such host", host, l.cluster)
	}
	return errors.Join(p.powerOff(ctx, l, host), removePort(l, host))
}

// phase is what events say they belong to.
const phase = "hosts"

func note(to event.Sink, host, text string) {
	to.Emit(event.Event{Time: time.Now(), Kind: event.Note, Phase: phase, Host: host, Text: text})
}

func step(to event.Sink, kind event.Kind, host, text string, took time.Duration, err error) {
	to.Emit(event.Event{Time: time.Now(), Kind: kind, Phase: phase, Host: host, Text: text, Took: took, Err: err})
}

// pollInterval is how often a condition is looked at that nobody announces.
const pollInterval = 50 * time.Millisecond

// poll asks until the answer is true, an error, or the context is over.
func poll(ctx context.Context, ask func() (bool, error)) error {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for {
		if done, err := ask(); done || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("wait: %w", context.Cause(ctx))
		case <-tick.C:
		}
	}
}

const (
	bootDeadline = 90 * time.Second // from the start of init to sshd's first word, on a loaded machine
	dialTimeout  = time.Second      // one attempt
	lookInterval = time.Second      // between two looks at a host that does not answer
)

// errEnded says that a host's init ended while its sshd was waited for.
var errEnded = errors.New("the host's init process exited")

// waitForSSH returns when a host's sshd says its version (RFC 4253, section 4.2), or with
// errEnded when the host does not run any more.
func (p *Provider) waitForSSH(ctx context.Context, l layout, h inventory.Host) error {
	ctx, cancel := timescale.WithTimeout(ctx, bootDeadline)
	defer cancel()
	var last error
	looked := time.Now()
	err := poll(ctx, func() (bool, error) {
		last = greet(ctx, net.JoinHostPort(h.SSH.Address, strconv.Itoa(h.SSH.Port)))
		if last == nil || time.Since(looked) < lookInterval {
			return last == nil, nil
		}
		runs, err := p.running(ctx, l, h.Name)
		if err == nil && !runs {
			err = errEnded
		}
		looked = time.Now()
		return false, err
	})
	console := p.disk(l, h.Name).path("console.log")
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("timed out waiting for sshd on host %s: %w\nconsole log: %s", h.Name, cmp.Or(last, err), console)
	}
	if err != nil {
		return fmt.Errorf("sshd on host %s did not become ready: %w\nconsole log: %s", h.Name, err, console)
	}
	return nil
}

func greet(ctx context.Context, addr string) error {
	ctx, cancel := timescale.WithTimeout(ctx, dialTimeout)
	defer cancel()
	conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	if deadline, ok := ctx.Deadline(); ok {
		if err := conn.SetDeadline(deadline); err != nil {
			return err
		}
	}
	buf := make([]byte, len("SSH-2.0-"))
	n, _ := conn.Read(buf)
	if strings.HasPrefix(string(buf[:n]), "SSH-2.0") {
		return nil
	}
	return fmt.Errorf("%s did not send an SSH banner", addr)
}

// saveKnownHosts is the only writer of known_hosts.
func (p *Provider) saveKnownHosts(data []byte) error {
	if p.opts.SaveKnownHosts != nil {
		return p.opts.SaveKnownHosts(data)
	}
	return writeFile(p.knownHostsPath(), data, 0o600)
}
