package etcdsnapshot

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/hashicorp/go-version"

	"clusterctl/components/etcd"
	"clusterctl/components/release"
	"clusterctl/phases/backup"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// Source names a backup.
type Source struct {
	// From is a path, backup.Latest, backup.Members, HOST:NAME for an automatic backup, or s3://NAME for a copy in the bucket.
	From     string
	Database bool // the file may be a member's database, which has no checksum
}

// Locate resolves the sources on this machine and in the bucket to a path. If the cluster's state is lost, it borrows the
// one that came with the backup until release is called. The caller must call release even after an error.
func Locate(s session.Session, source Source) (from string, release func(), err error) {
	if from, err = s.Backups().Locate(source.From); err != nil {
		return "", func() {}, err
	}
	if release, err = s.Backups().BorrowState(from); err == nil {
		_, err = s.Keys()
	}
	if err == nil {
		err = checkOwner(s, source, from)
	}
	return from, release, err
}

// checkOwner compares the spec with the cluster's name in a borrowed state. Unlike the record by which the latest backup is
// chosen, that name is signed. Clusters that share recipients accept each other's signatures.
func checkOwner(s session.Session, source Source, from string) error {
	if !s.State.Unpacked() {
		return nil
	}
	id, _, err := s.State.Identity()
	if err != nil || id.Name == "" || id.Name == s.Name() {
		return err
	}
	problem := fmt.Sprintf("the state in the backup %s belongs to cluster %q", from, id.Name)
	if strings.TrimPrefix(source.From, "s3://") == backup.Latest {
		return remedy.With(remedy.Refuse("%s", problem), remedy.Do("check who has written it, and name a backup with --from").Then("to list them").Run("clusterctl", "etcd", "backups", s.Spec.Path))
	}
	s.Warnf("backup", "%s", problem)
	return nil
}

// onHost splits a source of the form HOST:NAME. An existing file takes precedence.
func onHost(from string) (host, name string, ok bool) {
	_, missing := os.Stat(from)
	host, name, ok = strings.Cut(from, ":")
	return host, name, ok && missing != nil
}

// Fetch returns the backup for a result of Locate. It downloads one that is on the hosts to the state directory.
func Fetch(ctx context.Context, s session.Session, intent run.Intent, from string) (kept backup.Kept, err error) {
	if _, missing := os.Stat(from); from == backup.Members && missing != nil {
		err = run.Connect(ctx, s, intent, func(r *run.Run) (err error) {
			from, err = fromMembers(ctx, r)
			return err
		})
	} else if host, name, ok := onHost(from); ok {
		err = run.Connect(ctx, s, intent, func(r *run.Run) (err error) {
			from, err = fromHost(ctx, r, host, name)
			return err
		})
	}
	if err != nil {
		return kept, err
	}
	return backup.Read(from)
}

// fromMembers downloads the database of the most up-to-date etcd member.
func fromMembers(ctx context.Context, r *run.Run) (path string, err error) {
	changes, err := r.Provider.Preview(ctx, r.Spec)
	if err != nil {
		return "", err
	}
	deleted, err := r.DeletedMachines(ctx, changes, r.Env.EtcdNames()...)
	if err != nil {
		return "", err
	}
	return backup.FromMembers(ctx, r.Env.Clients, r.State, deleted, func(member string, why error) {
		r.Warnf("backup", "%s %v; restoring from the other members, which might lack the most recent writes", member, why)
	})
}

// fromHost downloads an automatic backup.
func fromHost(ctx context.Context, r *run.Run, from, name string) (path string, err error) {
	h, err := r.Env.Hosts.Get(from)
	if err != nil {
		return "", remedy.Refuse("--from %s:%s: %v", from, name, err)
	}
	switch path, err = backup.Fetch(ctx, r.Env.Clients, r.State, h, name); {
	case err == nil:
		return path, nil
	case errors.Is(err, backup.ErrNoBackup):
		return "", remedy.With(remedy.Refuse("--from %s:%s: %v", from, name, err), remedy.Do("use a backup from another etcd host, or list other backups").Run("clusterctl", "etcd", "backups", r.Spec.Path))
	case errors.As(err, new(*host.UnreachableError)):
		return "", fmt.Errorf("cannot download the backup: %w", err)
	}
	return "", remedy.With(err, remedy.Do("list the host's backups").Run("clusterctl", "ssh", r.Spec.Path, from, "--root", "--", "ls", etcd.BackupDir))
}

// CompareMinor compares the minor version of a backup with that of a spec. It is zero if either is unknown.
func CompareMinor(wrote *version.Version, c *spec.Cluster) int {
	wanted, err := version.NewSemver(c.Spec.Kubernetes.Version)
	if wrote == nil || err != nil {
		return 0
	}
	return release.Minor(wrote) - release.Minor(wanted)
}
