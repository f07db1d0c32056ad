package cloud

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"clusterctl/provision/cloud/layout"
	"clusterctl/provision/event"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/host/sshhost"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

const (
	// bootTime is how long a new machine may take until it can be worked on.
	bootTime = 10 * time.Minute
	// pause is between two questions to a machine that is booting.
	pause = 2 * time.Second
	// parallel is how many machines are asked at the same moment.
	parallel = 16
)

// await returns when every host that may hold etcd and every new one lets us in and has its disks. The key that a machine
// proves after it was made is remembered with the machine's id, and from then on no other is taken.
func (p *Provider) await(ctx context.Context, k known, inv inventory.Inventory, to event.Sink) error {
	keys, err := p.readHostKeys()
	if err != nil {
		return err
	}
	keys.forgetOthers(k)
	if err := p.writeKnownHosts(keys.lines); err != nil {
		return err
	}
	fleet := sshhost.NewFleet(p.opts.SSH)
	defer fleet.Close()
	if len(inv.Hosts) > 0 && inv.Hosts[0].SSH.Bastion != nil {
		b := inventory.Host{Name: bastionOf(k.cluster.Spec), SSH: *inv.Hosts[0].SSH.Bastion}
		if err := p.learn(ctx, k, keys, b, fleet, to); err != nil {
			return err
		}
	}
	return fanout.Each(ctx, parallel, inv.Hosts, func(_ int, h inventory.Host) error {
		visited := h.Role == inventory.Worker && keys.has(k.cluster.Seen.Machines[h.Name])
		if err := p.learn(ctx, k, keys, h, fleet, to); err != nil {
			return err
		}
		handle := fleet.Open(h)
		defer handle.Close()
		if visited && (!k.cluster.Seen.Boot[h.Name].Customized() || !k.responds(ctx, handle)) {
			return nil // it has let us in before; one that is unreachable now keeps nobody from mending the others
		}
		if err := until(ctx, h.Name, "is ready for installation", to, func(ctx context.Context) error { return works(ctx, handle, h.Role) }); err != nil {
			return err
		}
		if k.kind.disk != "" && h.Role != inventory.Worker { // such a disk is resized in place
			if err := growEtcdDisk(ctx, h.Name, handle); err != nil {
				return err
			}
		}
		return awaitFirstBoot(ctx, k, h.Name, handle, to)
	})
}

// works says why a host cannot be worked on yet.
func works(ctx context.Context, h host.Host, role inventory.Role) error {
	cmd := host.Cmd{Args: []string{"true"}, Root: true}
	if role != inventory.Worker {
		cmd.Args = []string{"mountpoint", "-q", layout.EtcdMount}
	}
	_, err := h.Run(ctx, cmd)
	if exit, ok := errors.AsType[*host.ExitError](err); ok && role != inventory.Worker {
		if exit.Said() == "" {
			return fmt.Errorf("the etcd disk is not mounted at %s", layout.EtcdMount)
		}
		return fmt.Errorf("cannot check whether %s is mounted: %w", layout.EtcdMount, err)
	}
	return err
}

// until asks a condition again until it holds. The last reason why not is the error.
func until(ctx context.Context, name, what string, to event.Sink, holds func(context.Context) error) error {
	limit := timescale.Of(ctx, bootTime)
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("timed out after %s", limit))
	defer cancel()
	tick := time.NewTicker(pause)
	defer tick.Stop()
	var err error
	for {
		attempt := holds(ctx)
		if attempt == nil {
			return nil
		}
		if err == nil || ctx.Err() == nil { // An attempt that the deadline ended hides the reason.
			err = attempt
		}
		to.Emit(event.Event{Time: time.Now(), Kind: event.Wait, Phase: "hosts", Host: name, Text: "host " + what, Err: err})
		select {
		case <-tick.C:
		case <-ctx.Done():
			return fmt.Errorf("%s: %w while waiting until the host %s; %w", name, context.Cause(ctx), what, err)
		}
	}
}

// hostKeys are the lines of known_hosts; each ends with the id of the machine that it is of.
type hostKeys struct {
	mu    sync.Mutex
	lines []string
}

// readHostKeys gives the keys that are known. A file that is there and cannot be read is an error: to
// take it for none would be to trust whoever answers now.
func (p *Provider) readHostKeys() (*hostKeys, error) {
	data, err := os.ReadFile(p.knownHostsPath())
	if errors.Is(err, fs.ErrNotExist) {
		return &hostKeys{}, nil
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the SSH host keys: %w", err)
	}
	return &hostKeys{lines: strings.Split(strings.TrimSpace(string(data)), "\n")}, nil
}

// idOf is the last word of a line.
func idOf(line string) string { return line[strings.LastIndexByte(line, ' ')+1:] }

// forget drops the keys of machines that are no more, before others are made: in some clouds these have the ids of the
// former.
func (p *Provider) forget(c known) error {
	keys, err := p.readHostKeys()
	if err != nil {
		return err
	}
	before := len(keys.lines)
	if keys.forgetOthers(c); len(keys.lines) == before {
		return nil
	}
	return p.writeKnownHosts(keys.lines)
}

// forgetOthers drops the keys of machines that are no more, whose addresses others may have now.
func (k *hostKeys) forgetOthers(c known) {
	there := map[string]bool{}
	for _, id := range c.cluster.Seen.Machines {
		there[id] = true
	}
	var keep []string
	for _, line := range k.lines {
		if there[idOf(line)] || slices.Contains(c.adopting, idOf(line)) {
			keep = append(keep, line)
		}
	}
	k.lines = keep
}

func (k *hostKeys) has(id string) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, line := range k.lines {
		if idOf(line) == id {
			return true
		}
	}
	return false
}

// add stores the lines with one more. They are stored one after the other: an older list that came
// later would lose a key.
func (k *hostKeys) add(address string, key ssh.PublicKey, id string, store func(lines []string) error) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.lines = append(k.lines, hostKeyLine(address, key, id))
	return store(k.lines)
}

func hostKeyLine(address string, key ssh.PublicKey, id string) string {
	return knownhosts.Line([]string{address}, key) + " " + id
}

// learn remembers the key of a machine that has none in known_hosts, once the machine has proven it: whoever
// answers may be somebody in between. To log in there gives nothing away, and a proof is one whichever way it came.
func (p *Provider) learn(
	ctx context.Context, k known, keys *hostKeys, h inventory.Host, fleet *sshhost.Fleet, to event.Sink,
) error {
	id, nonce := k.cluster.Seen.Machines[h.Name], k.cluster.Seen.Nonces[h.Name]
	if keys.has(id) {
		return nil
	}
	stranger := fleet.Meet(h)
	defer stranger.Close()
	var proofs beginning
	booting, stop := p.watchGuest(ctx, k, h.Name)
	defer stop()
	err := until(booting, h.Name, "has booted and accepts SSH logins", to, func(ctx context.Context) error {
		proofs = nil
		_, err := stranger.Run(ctx, host.Cmd{Args: []string{"cat", layout.ProofsPath}, Stdout: &proofs})
		if isExit(err) && nonce == "" {
			return nil // it was told to write none
		}
		if exit, ok := errors.AsType[*host.ExitError](err); ok {
			exit.Args = nil // the output names the file
			return fmt.Errorf("the first-boot script has not reported the host keys: %w", err)
		}
		return err
	})
	if _, silent := errors.AsType[*host.UnreachableError](err); silent && ctx.Err() == nil {
		p.showConsole(ctx, k, h.Name, to)
		return withLikelyCauses(k, h, err)
	}
	if err != nil && (!isExit(err) || ctx.Err() != nil) {
		return err
	}
	key := stranger.HostKey()
	if err == nil {
		err = prove(key, nonce, string(proofs))
	}
	address := knownhosts.Normalize(net.JoinHostPort(h.SSH.Address, strconv.Itoa(h.SSH.Port)))
	if err != nil {
		return remedy.With(fmt.Errorf("cannot verify the SSH host key of %s; the server presented %s; %w", h.Name, describe(key), err),
			remedy.Do("if the machine's console shows the fingerprint %s, trust the key", ssh.FingerprintSHA256(key)).RunScript("echo %s >>%s", hostKeyLine(address, key, id), p.knownHostsPath()))
	}
	p.opts.Log.Debug("host key learned", "host", h.Name, "key", ssh.FingerprintSHA256(key))
	return keys.add(address, key, id, p.writeKnownHosts)
}

// withLikelyCauses adds to the error of a new machine that never accepted a login.
func withLikelyCauses(k known, h inventory.Host, err error) error {
	u, _ := errors.AsType[*host.UnreachableError](err)
	switch {
	case k.cluster.Spec.Spec.Provider.VSphere != nil:
		return remedy.With(err, remedy.Do("check in the machine's console that cloud-init ran").Then("a template that was installed from an ISO needs \"cloud-init clean\""))
	case h.SSH.Bastion == nil && h.SSH.Proxy == nil && !u.Cause.Rejected():
		return remedy.With(err, remedy.Do("check that %s.access.sshFrom includes the address that you connect from", k.kind.field))
	}
	return remedy.With(err, remedy.Do("check in the machine's console output that the image booted and ran its first-boot script"))
}

// beginning is the first 64 KiB of what is written to it: nobody knows yet who sends it.
type beginning []byte

func (b *beginning) Write(p []byte) (int, error) {
	*b = append(*b, p[:min(len(p), 64<<10-len(*b))]...)
	return len(p), nil
}

func isExit(err error) bool {
	_, ok := errors.AsType[*host.ExitError](err)
	return ok
}

// prove says why proofs, the content of a machine's layout.ProofsPath, do not hold for a host key.
func prove(key ssh.PublicKey, nonce, proofs string) error {
	if nonce == "" {
		return errors.New("the cluster state has no record to check the key against; the machine was created by an older clusterctl or with another state directory")
	}
	var others []string
	for line := range strings.Lines(proofs) {
		proven, _, _, _, err := ssh.ParseAuthorizedKey([]byte(line))
		if err != nil || strings.TrimSpace(line) != layout.HostKeyProof(nonce, proven) {
			continue
		}
		if bytes.Equal(proven.Marshal(), key.Marshal()) {
			return nil
		}
		others = append(others, describe(proven))
	}
	if len(others) > 0 {
		return fmt.Errorf("clusterctl expected %s; the connection may be intercepted", strings.Join(others, " or "))
	}
	return errors.New("the server did not prove that it is the machine that clusterctl created; the connection may be intercepted")
}

func describe(key ssh.PublicKey) string { return key.Type() + " " + ssh.FingerprintSHA256(key) }
