package local

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"clusterctl/provision/file"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// owner is the record, beside a cluster's disks, of whose they are. Two specs may use one cluster
// name, and hosts, network and cgroups carry that name.
type owner struct {
	StateDir string `json:"stateDir"`
	Subnet   string `json:"subnet"`
}

// lockGrace is how long a claim waits for its holder: long enough for a runc whose clusterctl was
// killed, not for a clusterctl at work.
const lockGrace = 5 * time.Second

// claim is the right to change a cluster's hosts: a kernel lock on its directory.
type claim struct{ dir *os.File }

// release ends the claim.
func (c claim) release() { c.dir.Close() }

func (p *Provider) clusterDir(l layout) string { return filepath.Join(dataDir, l.cluster) }
func (p *Provider) ownerPath(l layout) string  { return filepath.Join(p.clusterDir(l), "owner") }

// create makes a cluster's directory when it is missing, and claims it.
func (p *Provider) create(ctx context.Context, l layout) (claim, error) {
	if err := os.MkdirAll(dataDir, 0o755); err != nil {
		return claim{}, fmt.Errorf("cannot create the directory of local clusters: %w", err)
	}
	if err := os.Mkdir(p.clusterDir(l), 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return claim{}, fmt.Errorf("cannot create the directory of cluster %s: %w", l.cluster, err)
	}
	c, err := p.claim(ctx, l)
	if errors.Is(err, fs.ErrNotExist) {
		err = deletedMeanwhile(l.cluster)
	}
	return c, err
}

// deletedMeanwhile reports that a cluster's directory disappeared before it could be locked.
func deletedMeanwhile(cluster string) error {
	return remedy.With(fmt.Errorf("another clusterctl run deleted cluster %s while this command was waiting for its lock", cluster),
		remedy.Do("if you want a new, empty cluster with this name").Run("clusterctl", "up", "SPEC"))
}

// claim locks a cluster's directory. The error is fs.ErrNotExist when there is no such cluster.
func (p *Provider) claim(ctx context.Context, l layout) (claim, error) {
	c, err := lockDir(ctx, p.clusterDir(l))
	if err != nil {
		return claim{}, fmt.Errorf("cannot lock the hosts of cluster %s: %w", l.cluster, err)
	}
	if err := p.checkOwner(l); err != nil {
		c.release()
		return claim{}, err
	}
	return c, nil
}

// lockDir locks a directory. A destroyer removes it while it holds the lock; then the error is fs.ErrNotExist.
func lockDir(ctx context.Context, dir string) (claim, error) {
	began := time.Now()
	f, err := file.LockDir(ctx, dir, func() error {
		killOrphans(dir)
		if time.Since(began) > lockGrace {
			return remedy.With(errors.New("locked by another process"), remedy.Do("wait for that process to finish"))
		}
		return nil
	})
	return claim{f}, err
}

// recordOwner writes whose the cluster is and where its hosts are, before the first of them is made.
func (p *Provider) recordOwner(l layout) error {
	data, err := json.Marshal(owner{p.opts.StateDir, l.subnetList()})
	if err != nil {
		return fmt.Errorf("internal error: cannot encode the metadata of local cluster %s: %w", l.cluster, err)
	}
	return writeFile(p.ownerPath(l), append(data, '\n'), 0o600)
}

// checkOwner refuses a cluster that is another's. A state directory that is gone owns nothing: it was moved with its
// project, or deleted, and then nobody else could remove the hosts.
func (p *Provider) checkOwner(l layout) error {
	have, err := p.readOwner(l)
	if err != nil || have == (owner{}) || have.StateDir == p.opts.StateDir {
		return err
	}
	if _, err := os.Stat(have.StateDir); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return remedy.With(fmt.Errorf("a local cluster named %s already exists with the state directory %s, but this spec uses %s", l.cluster, have.StateDir, p.opts.StateDir),
		remedy.Do("use the spec that created the existing cluster, or change metadata.name"))
}

// checkSubnet refuses to move a cluster to another subnet: its hosts keep their addresses.
func (p *Provider) checkSubnet(l layout) error {
	have, err := p.readOwner(l)
	if err != nil || have == (owner{}) || have.Subnet == l.subnetList() {
		return err
	}
	if err := l.checkFamilies(have.Subnet); err != nil {
		return err
	}
	return remedy.With(fmt.Errorf("the hosts of cluster %s were created on subnet %s, but spec.provider.local.subnet is %s", l.cluster, have.Subnet, l.subnetList()),
		remedy.Do("revert to %s", have.Subnet).Then("to change the subnet, delete the cluster first").Run("clusterctl", "down", "SPEC"))
}

// checkFamilies refuses other IP families than those of the recorded subnets. The subnets follow podCIDR.
func (l layout) checkFamilies(recorded string) error {
	was, now := families(spec.ParseCIDRs(recorded)), families(l.subnets)
	if was == now {
		return nil
	}
	return remedy.With(fmt.Errorf("spec.network.podCIDR: the IP families cannot be changed: the spec has %s, but cluster %s was created with %s", now, l.cluster, was),
		remedy.Do("revert the ranges").Then("to change the families, delete the cluster first").Run("clusterctl", "down", "SPEC"))
}

func families(subnets []netip.Prefix) string {
	var out []string
	for _, p := range subnets {
		out = append(out, spec.Family(p.Addr()))
	}
	return strings.Join(out, ",")
}

// readOwner reads the record; without one it is empty.
func (p *Provider) readOwner(l layout) (owner, error) {
	var o owner
	data, err := os.ReadFile(p.ownerPath(l))
	if errors.Is(err, fs.ErrNotExist) {
		return o, nil
	}
	if err == nil {
		if err = json.Unmarshal(data, &o); err != nil {
			err = fmt.Errorf("%s is damaged: %w", p.ownerPath(l), err)
		}
	}
	if errors.Is(err, fs.ErrPermission) {
		return o, errNotRoot
	}
	if err != nil {
		return o, fmt.Errorf("cannot read the metadata of local cluster %s: %w", l.cluster, err)
	}
	return o, nil
}

// killOrphans ends the inits of containers that were never started: when runc is killed between
// making a container and starting it, the init waits for the start for ever, and keeps the claim
// on the cluster's directory, which it inherited.
func killOrphans(dir string) {
	for _, pid := range orphanedInits("/proc", dir) {
		_ = unix.Kill(pid, unix.SIGKILL) // it may have ended by itself
	}
}

// orphanedInits finds processes "RUNC init" that hold dir open and whose parent is not RUNC.
func orphanedInits(proc, dir string) []int {
	paths, err := filepath.Glob(filepath.Join(proc, "[0-9]*"))
	if err != nil {
		return nil
	}
	var out []int
	for _, path := range paths {
		args := commandLine(path)
		if len(args) != 2 || args[1] != "init" || !holds(path, dir) {
			continue
		}
		parent := commandLine(filepath.Join(proc, parentOf(path)))
		if pid, err := strconv.Atoi(filepath.Base(path)); err == nil && (len(parent) == 0 || parent[0] != args[0]) {
			out = append(out, pid)
		}
	}
	return out
}

func commandLine(process string) []string {
	data, err := os.ReadFile(filepath.Join(process, "cmdline"))
	if err != nil || len(data) == 0 {
		return nil
	}
	return strings.Split(string(bytes.TrimRight(data, "\x00")), "\x00")
}

func parentOf(process string) string {
	data, err := os.ReadFile(filepath.Join(process, "status"))
	if err != nil {
		return ""
	}
	for line := range strings.Lines(string(data)) {
		if pid, ok := strings.CutPrefix(line, "PPid:"); ok {
			return strings.TrimSpace(pid)
		}
	}
	return ""
}

// holds tells whether a process has dir open.
func holds(process, dir string) bool {
	fds, err := filepath.Glob(filepath.Join(process, "fd", "*"))
	if err != nil {
		return false
	}
	for _, fd := range fds {
		if target, err := os.Readlink(fd); err == nil && target == dir {
			return true
		}
	}
	return false
}
