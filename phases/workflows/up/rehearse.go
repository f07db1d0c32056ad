package up

import (
	"context"
	"runtime"
	"strings"

	"clusterctl/phases/backup"
	"clusterctl/phases/backup/isolation"
	"clusterctl/phases/backup/rehearsal"
	"clusterctl/phases/backup/replica"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/provision/spec"
)

// Rehearse tries the upgrade that Preview has planned on copies of a new snapshot. It changes neither the cluster nor the state.
func Rehearse(ctx context.Context, r *run.Run) (*rehearsal.Report, error) {
	keys, err := r.Keys()
	if err != nil {
		return nil, err
	}
	running, err := rehearsal.ReadRunning(ctx, r.Env.Clients)
	if err != nil {
		return nil, err
	}
	current, target, err := rehearsedVersions(r.Model(), r.Bundles, running)
	if err != nil {
		return nil, err
	}
	snapshot, path, err := isolation.UnnamedFile()
	if err != nil {
		return nil, err
	}
	defer func() { _ = snapshot.Close() }()
	screen := r.OpenScreen()
	defer screen.Close()
	fits := func(size int64) error { return isolation.EnsureSpace(ctx, size+replica.SpaceNeeded(size)) }
	if err := backup.TakeTemporary(ctx, r.Env.Clients, snapshot, fits, screen); err != nil {
		return nil, err
	}
	kept, err := backup.Read(path)
	if err != nil {
		return nil, err
	}
	if current.Snapshot, err = r.Backups().Index(kept, keys); err != nil {
		return nil, err
	}
	target.Snapshot = current.Snapshot
	report, err := rehearsal.Run(ctx, current, target, screen)
	if stops := r.Path.Stops; err == nil && len(stops) > 1 {
		report.NotTested = append(report.NotTested, "the intermediate versions "+strings.Join(stops[:len(stops)-1], ", "))
	}
	return report, err
}

// rehearsedVersions describes the two copies of a rehearsal, except for their snapshot.
func rehearsedVersions(c *cluster.Model, bundles *session.Bundles, running rehearsal.Running) (current, target replica.Options, err error) {
	target = replica.Options{Spec: c.Spec, Args: replica.SpecArgs(c.Spec), Texts: c.TextsOf(running.Host), Host: running.Host, Format: c.Format, Emulated: c.Release.Emulated()}
	if target.Kubernetes, err = bundles.Open(c.Release.Kubernetes, runtime.GOARCH); err != nil {
		return current, target, err
	}
	if target.Etcd, err = bundles.Open(c.Release.Of(spec.EtcdMember).Kubernetes, runtime.GOARCH); err != nil {
		return current, target, err
	}
	current = target
	current.Args, current.Emulated = running.Args, running.Emulated
	current.Kubernetes, err = bundles.Open(running.Version, runtime.GOARCH)
	// An unfinished upgrade may have converted the data for the new etcd, and an external etcd can have any version.
	if etcd, _ := target.Etcd.Artifact(spec.EtcdMember); c.Running.Of(spec.EtcdMember) != etcd.Version && !c.Inventory.ExternalEtcd {
		current.Etcd = current.Kubernetes
	}
	return current, target, err
}
