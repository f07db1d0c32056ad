package etcdsnapshot

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"clusterctl/components/etcd"
	"clusterctl/phases/backup"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
)

// Verify restores a backup into a temporary etcd on an etcd host, and reads it. It changes nothing in the cluster.
func Verify(ctx context.Context, s session.Session, source Source) (proof backup.Proof, err error) {
	if err := s.RequireOwnEtcd(); err != nil {
		return proof, err
	}
	from, release, err := Locate(s, source)
	defer release()
	if err != nil {
		return proof, err
	}
	err = run.Connect(ctx, s, run.Intent{}, func(r *run.Run) error {
		if host, name, ok := onHost(from); ok {
			proof, err = verifyOnHost(ctx, r, host, name)
		} else {
			proof, err = verifyFile(ctx, r, from)
		}
		return err
	})
	return proof, err
}

// verifyOnHost tests an automatic backup on the host that has it.
func verifyOnHost(ctx context.Context, r *run.Run, on, name string) (proof backup.Proof, err error) {
	h, err := r.Env.Hosts.Get(on)
	if err != nil {
		return proof, remedy.Refuse("--from %s:%s: %v", on, name, err)
	}
	path := etcd.BackupDir
	if name != backup.Latest {
		path += "/" + filepath.Base(name)
	}
	if proof, err = backup.Prove(ctx, h, path, nil, 0); err == nil {
		var notes []string
		notes, err = r.Backups().ProveKeysOn(ctx, h, proof.File)
		proof.Notes = append(restoreObstacles(ctx, r, h), remedy.Notes(notes...)...)
	}
	return proof, err
}

// verifyFile uploads a backup to a follower, if there is one, and tests it there.
func verifyFile(ctx context.Context, r *run.Run, from string) (proof backup.Proof, err error) {
	kept, err := Fetch(ctx, r.Session, r.Intent, from)
	if err != nil {
		return proof, err
	}
	if _, err := r.Backups().Verify(kept, false); err != nil {
		return proof, err
	}
	notes, err := r.Backups().ProveKeys(kept)
	if err != nil {
		return proof, err
	}
	f, err := os.Open(kept.Path)
	if err != nil {
		return proof, err
	}
	defer func() { _ = f.Close() }()
	h, err := backup.Quietest(ctx, r.Env.Clients)
	var obstacles remedy.Problems
	if err == nil {
		obstacles = restoreObstacles(ctx, r, h)
		proof, err = backup.Prove(ctx, h, "", f, kept.Size)
	}
	proof.Notes = append(obstacles, remedy.Notes(notes...)...)
	return proof, err
}

// restoreObstacles returns a note if a host has newer keys than the state, because a restore is then refused.
func restoreObstacles(ctx context.Context, r *run.Run, h host.Host) remedy.Problems {
	_, report, err := observe.Host(ctx, h, nil, true)
	if c := r.Env.Cluster; err != nil || !errors.As(cluster.Older(c, c.Secrets.Turns(), map[string]observe.Report{h.Name(): report}), new(*cluster.OlderError)) {
		return nil
	}
	return remedy.Problems{remedy.Problemf("a restore with this state is refused, because %s has newer keys", h.Name()).
		With(remedy.Do("first use the current state, or update this one from the hosts").Run("clusterctl", "state", "recover", r.Spec.Path))}
}
