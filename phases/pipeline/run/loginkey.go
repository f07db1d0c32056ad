package run

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"

	"clusterctl/phases/checks/check"
	"clusterctl/phases/engine/rekey"
	"clusterctl/phases/storage/state"
	"clusterctl/provision"
	"clusterctl/provision/host/sshkey"
)

// replaceLoginKey precedes each pass over the hosts, so that the leaked SSH key cannot read the keys that the pass
// installs. It stops no run: the revocation reports what is left, and any later up continues.
func (r *Run) replaceLoginKey(ctx context.Context) {
	if r.Lock.Held() == nil || !r.mayReplaceLoginKey() {
		return
	}
	r.LoginKey = cmp.Or(r.LoginKey, new(rekey.LoginKeyChange))
	p, path := r.LoginKey, provision.LoginKeyPath(r.State.Path())
	if p.IsDue() {
		p.GeneratedIn, p.Failure = r.Lock.RunID(), r.generateSSHKeys(ctx, path)
	}
	revoked, err := RevokedLoginKeys(r.State)
	if p.Failure = errors.Join(p.Failure, err); p.Failure != nil || len(revoked) == 0 {
		return
	}
	done := p.ReplaceOnHosts(ctx, r.Env.Cluster, rekey.LoginKeys{Current: path, Revoked: revoked, Login: r.Login}, r.Parallel, r.Screen)
	// The provider sees the revoked keys in the next run, and then updates the key that the cloud installs.
	if !done || p.GeneratedIn == r.Lock.RunID() || !r.Intent.Whole() {
		return
	}
	if p.Failure = r.closeReplacement(revoked); p.Failure != nil {
		return
	}
	r.Lock.Record("ssh", "", "replace the SSH key", state.Done)
	r.Screen.Note("ssh", "all hosts refuse the previous SSH key; other operators need the new key "+path)
}

func (r *Run) mayReplaceLoginKey() bool { return r.Intent.operation()&(check.Up|check.Rotate) != 0 }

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
