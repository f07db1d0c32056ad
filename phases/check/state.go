package check

import (
	"context"

	"clusterctl/phases/finding"
)

// exposed refuses to put keys that nobody can read yet where everybody can who may read the bucket.
func exposed(_ context.Context, in Input) ([]finding.Finding, error) {
	s := in.Cluster.Spec.Spec.State
	if s.S3 == nil || len(s.AgeRecipients) > 0 || s.Unencrypted {
		return nil, nil
	}
	if encrypted, err := in.State.Encrypted(); err != nil || !encrypted && !in.Fresh {
		return nil, err
	}
	return []finding.Finding{finding.Refusal(in.Cluster.Spec.Path, "the cluster's keys would be stored in the bucket "+s.S3.Bucket+" without encryption",
		"set spec.state.ageRecipients (docs/guides/state.md), or set spec.state.unencrypted: true")}, nil
}
