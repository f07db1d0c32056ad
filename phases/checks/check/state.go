package check

import (
	"context"

	"clusterctl/phases/report/finding"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/spec"
)

const stateEncryptionCheck = "state-encryption"

// exposed predicts the refusals of the code that writes keys and snapshots, so that a run stops before its first change.
func exposed(_ context.Context, in Input) ([]finding.Finding, error) {
	c := in.Cluster.Spec
	if e := in.State.Exposure(); e != nil {
		change, err := in.State.Recipients()
		return reportExposure(c, e, in.emergency() && (change.WasPlain || len(change.Stored) > 0) && !change.Changes()), err
	}
	if b := c.Spec.Etcd.BackupBucket; b != nil { // Certificates must not expire because of the backup bucket.
		return reportExposure(c, in.State.Sealed.Exposure("etcd snapshots", "the bucket "+b.Bucket), in.emergency() || in.Operation&^Up != 0), nil
	}
	return nil, nil
}

// reportExposure returns a refusal, or a warning if the run may continue. e may be nil.
func reportExposure(c *spec.Cluster, e *state.Exposure, continues bool) []finding.Finding {
	switch {
	case e == nil:
		return nil
	case continues:
		return []finding.Finding{{Check: stateEncryptionCheck, Severity: finding.SeverityWarning, Message: e.Message, Remedy: e.Remedy}}
	}
	return []finding.Finding{finding.Refusal(c.Path, e.Message, e.Remedy)}
}
