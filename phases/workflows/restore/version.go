package restore

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/go-version"

	"clusterctl/components/release"
	"clusterctl/phases/backup"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/upgrade"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/workflows/etcdsnapshot"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// checkVersion judges the version that the run has planned with. If an upgrade is pending, that is the running one.
func checkVersion(r *run.Run, kept backup.Kept, options Options) error {
	return cmp.Or(refuseNewerBackup(r.Spec, kept), refuseOlderBackup(r, backup.Version(kept), options), refuseUpgrade(r))
}

// refuseNewerBackup refuses data that the spec's version might be unable to read.
func refuseNewerBackup(c *spec.Cluster, kept backup.Kept) error {
	wrote := backup.Version(kept)
	if etcdsnapshot.CompareMinor(wrote, c) <= 0 {
		return nil
	}
	return remedy.With(remedy.Refuse("%s has data of Kubernetes v%s or its etcd, which %s might not be able to read", kept.Path, wrote, c.Spec.Kubernetes.Version),
		remedy.Do("choose an earlier backup, or set spec.kubernetes.version to v%s before restoring", wrote))
}

// refuseOlderBackup makes the operator decide whether a backup from before a minor upgrade also undoes the upgrade.
func refuseOlderBackup(r *run.Run, wrote *version.Version, options Options) error {
	emulated, err := version.NewSemver(r.Model().Release.FormerVersion())
	if etcdsnapshot.CompareMinor(wrote, r.Spec) >= 0 || options.KeepVersion || err == nil && release.Minor(emulated) == release.Minor(wrote) {
		return nil
	}
	wanted := r.Spec.Spec.Kubernetes.Version
	var goBack, stay remedy.Steps
	if _, err := release.For(wrote.Original()); err == nil {
		goBack = remedy.Do("to return the cluster to v%s, set spec.kubernetes.version to v%s and run the same command again", wrote, wrote)
	}
	if len(r.Path.Stops) == 0 || len(goBack) == 0 {
		line := append(cluster.RestoreCommand(r.Spec.Path, options.From), "--keep-version")
		if options.Database {
			line = append(line, "--database")
		}
		stay = remedy.Do("to restore only the data and stay on %s", wanted).Run(line...)
	}
	return remedy.With(remedy.Refuse("the backup is from Kubernetes v%s, but the spec sets %s", wrote, wanted), remedy.Join(goBack, stay))
}

// refuseUpgrade refuses a plan that would also upgrade the cluster.
func refuseUpgrade(r *run.Run) error {
	if len(r.Path.Stops) == 0 {
		return nil
	}
	c, emulate := r.Model(), ""
	if changes := r.Path.Changes; len(changes) > 0 && !slices.ContainsFunc(changes, func(c upgrade.Change) bool { return !cluster.FollowsPool(c.Component) }) {
		emulate = " and each pool's kubernetesVersion to the version that it runs,"
	}
	if !c.Emulating.None() {
		emulate = " and spec.upgradePolicy.emulate to true,"
	}
	return remedy.With(remedy.Refuse("a restore cannot be combined with a version change"), remedy.Do("set spec.kubernetes.version to the running version, %s,%s for the restore", c.Running.Of("kube-apiserver"), emulate))
}

// noteVersionChange lists the components that the restore moves to the backup's version.
func noteVersionChange(r *run.Run) {
	if !r.Path.Restored {
		return
	}
	var changes []string
	for _, c := range r.Path.Changes {
		changes = append(changes, fmt.Sprintf("%s %s to %s", c.Component, strings.Join(c.From, " and "), c.To))
	}
	r.Notef("the restore changes the cluster to Kubernetes %s (%s); the nodes follow after the control plane, and workers are drained as in an upgrade",
		r.Model().Release.Kubernetes, strings.Join(changes, ", "))
}
