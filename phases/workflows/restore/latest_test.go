package restore

import (
	"errors"
	"testing"
	"time"

	"clusterctl/components/offsite/retention"
	"clusterctl/e2e/workflowtest"
	"clusterctl/phases/backup"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/storage/state"
	"clusterctl/phases/workflows/etcdsnapshot"
)

func TestOperatorChoosesBetweenLatestAndNewerData(t *testing.T) {
	s, operator, _ := workflowtest.Living(t)
	id, _, err := s.State.Identity()
	if err != nil {
		t.Fatal(err)
	}
	taken := time.Now().Add(-time.Hour)
	local := backup.Kept{Path: "local.db", Record: &backup.Record{Snapshot: etcdapi.Snapshot{Revision: 10}}}
	begun := func(sha string, at time.Time) *state.Restore {
		return &state.Restore{SHA256: sha, Revision: at.UnixMicro()}
	}
	for name, tt := range map[string]struct {
		from     string
		revision int64
		begun    *state.Restore
		choice   int
		want     string
	}{
		"the newer data":                  {from: backup.Latest, revision: 20, want: "cp-1:latest"},
		"the snapshot":                    {from: backup.Latest, revision: 20, choice: 1},
		"nothing is newer":                {from: backup.Latest, revision: 10},
		"a named backup":                  {from: "local.db", revision: 20},
		"a resumed restore":               {from: backup.Latest, revision: 20, begun: begun("local", time.Now())},
		"a backup since that restore":     {from: backup.Latest, revision: 20, begun: begun("local", taken.Add(-time.Hour)), want: "cp-1:latest"},
		"the restore of another snapshot": {from: backup.Latest, revision: 20, begun: begun("other", time.Now()), want: "cp-1:latest"},
	} {
		id.Restore, operator.Choice = tt.begun, tt.choice
		if err := s.State.SaveIdentity(id); err != nil {
			t.Fatal(err)
		}
		r := &run.Run{Session: s}
		r.Prepared.Cluster = &cluster.Model{Restore: &cluster.Restore{Backup: cluster.Backup{SHA256: "local"}}}
		sources := backup.Sources{{Backup: retention.Backup{Revision: tt.revision, Taken: taken}, From: "cp-1:latest"}}
		got, err := "", chooseNewer(t.Context(), r, sources, local, Options{Source: etcdsnapshot.Source{From: tt.from}})
		if other, chosen := errors.AsType[*otherSource](err); chosen {
			got, err = other.from, nil
		}
		if got != tt.want || err != nil {
			t.Errorf("%s: source %q, want %q; error %v", name, got, tt.want, err)
		}
	}
}
