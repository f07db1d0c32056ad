package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"clusterctl/phases/checks/check"
	"clusterctl/phases/engine/rekey"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/storage/state"
	"clusterctl/provision"
	"clusterctl/provision/event"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host/sshkey"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// LeakedState is the value of --leaked that covers the SSH keys.
const LeakedState = "state"

// LoginKey is what one command has done to replace the generated SSH key.
type LoginKey struct {
	generatedIn string           // the ID of the run that generated the new keys
	failure     error            // of a step on this machine
	hosts       map[string]error // why a host may accept a revoked key; nil if it has refused them
}

var errNotReached = errors.New("the host was not reached")

// replaceLoginKey precedes each pass over the hosts, so that the leaked SSH key cannot read the keys that the pass
// installs. It stops no run: the revocation reports what is left, and any later up continues.
func (r *Run) replaceLoginKey(ctx context.Context) {
	if r.Lock.Held() == nil || !r.mayReplaceLoginKey() {
		return
	}
	r.Intent.LoginKey = cmp.Or(r.Intent.LoginKey, new(LoginKey))
	p, path := r.Intent.LoginKey, provision.LoginKeyPath(r.State.Path())
	if r.Intent.Leaked == LeakedState && p.generatedIn == "" {
		p.generatedIn, p.failure = r.Lock.RunID(), r.generateSSHKeys(ctx, path)
	}
	revoked, err := RevokedLoginKeys(r.State)
	if p.failure = errors.Join(p.failure, err); p.failure != nil || len(revoked) == 0 {
		return
	}
	done := p.replaceOnHosts(ctx, r.Env.Cluster, rekey.LoginKeys{Current: path, Revoked: revoked, Login: r.Login}, r.Parallel, r.Screen)
	// The provider sees the revoked keys in the next run, and then updates the key that the cloud installs.
	if !done || p.generatedIn == r.Lock.RunID() || !r.Intent.Whole() {
		return
	}
	if p.failure = r.closeReplacement(revoked); p.failure != nil {
		return
	}
	r.Lock.Record("ssh", "", "replace the SSH key", state.Done)
	r.Screen.Note("ssh", "all hosts refuse the previous SSH key; other operators need the new key "+path)
}

func (r *Run) mayReplaceLoginKey() bool { return r.Intent.Operation()&(check.Up|check.Rotate) != 0 }

func (r *Run) closeReplacement(revoked []string) error {
	id, _, err := r.State.Identity()
	if err != nil {
		return err
	}
	if err := r.State.SaveLoginKey(state.LoginKey{Current: id.LoginKey.Current}); err != nil {
		return err
	}
	for _, name := range revoked {
		err = errors.Join(err, os.Remove(name))
	}
	return err
}

func (r *Run) generateSSHKeys(ctx context.Context, path string) error {
	public, err := sshkey.Replace(path, "clusterctl")
	if err == nil {
		err = r.recordReplacement(path, public)
	} else if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	if err != nil {
		return err
	}
	if provider, ok := r.Provider.(provision.HostKeyReplacer); ok {
		return provider.ReplaceHostKeys(ctx, r.Spec)
	}
	return nil
}

// replaceOnHosts reports whether all hosts and bastions have refused the revoked keys. Standby hosts do so in later passes.
func (p *LoginKey) replaceOnHosts(ctx context.Context, c *cluster.Model, keys rekey.LoginKeys, parallel int, to event.Sink) bool {
	earlier, results := p.hosts, map[string]error{}
	var reachable []inventory.Host
	for _, h := range c.Known().Hosts {
		if h.SSH.Address == "" { // a Node that the spec never named
			continue
		}
		if err, tried := earlier[h.Name]; tried {
			results[h.Name] = err
		} else {
			results[h.Name] = errNotReached
		}
		if c.Hosts[h.Name].Condition.Responds() {
			reachable = append(reachable, h)
		}
		for b := h.SSH.Bastion; b != nil; b = b.Bastion {
			if name := "bastion " + b.Address; results[name] == nil {
				results[name], reachable = errNotReached, append(reachable, inventory.Host{Name: name, SSH: *b})
			}
		}
	}
	errs := slices.Repeat([]error{errNotReached}, len(reachable))
	_ = fanout.Each(ctx, parallel, reachable, func(i int, h inventory.Host) error { // errs has all results.
		errs[i] = keys.Replace(ctx, h)
		return nil
	})
	for i, h := range reachable {
		if results[h.Name] = errs[i]; errs[i] != nil && earlier[h.Name] == nil {
			to.Emit(event.Event{Time: time.Now(), Kind: event.Warning, Phase: "ssh", Host: h.Name, Text: "cannot revoke the previous SSH key", Err: errs[i]})
		}
	}
	p.hosts = results
	return errors.Join(slices.Collect(maps.Values(results))...) == nil
}

// RequireRevoked fails unless the command has replaced the SSH keys of a state everywhere.
func (p *LoginKey) RequireRevoked(dir *state.Dir) error {
	revoked, err := RevokedLoginKeys(dir)
	if err := errors.Join(p.failure, err); err != nil {
		return fmt.Errorf("cannot replace the SSH keys of the state: %v", err)
	}
	if len(revoked) == 0 {
		return nil
	}
	var left []string
	for _, name := range slices.Sorted(maps.Keys(p.hosts)) {
		if err := p.hosts[name]; err != nil {
			left = append(left, fmt.Sprintf("%s (%v)", name, err)) // Its type would set another exit code.
		}
	}
	return remedy.With(fmt.Errorf("the cluster's keys are replaced, but the leaked SSH key may still be accepted by %s", strings.Join(left, ", ")),
		remedy.Do("repair these hosts, or remove them from the spec"))
}
