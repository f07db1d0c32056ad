package backup

import (
	"crypto/sha256"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"clusterctl/components/offsite/retention"
	"clusterctl/phases/clients/etcdapi"
)

func TestSourcesRankByLineageThenRevision(t *testing.T) {
	now := time.Now()
	source := func(from, history string, revision int64, age time.Duration) Source {
		return Source{retention.Backup{Name: from, History: history, Revision: revision, Taken: now.Add(-age)}, from, nil}
	}
	hourly := source("cp-3:latest", "b", 5000, 40*time.Minute)
	for name, c := range map[string]struct {
		other Source
		want  string
	}{
		"surviving member":             {source(Members, "b", 5006, 0), Members},
		"member with the same data":    {source(Members, "b", 5000, 0), Members},
		"member that cannot be read":   {source(Members, "b", unreadRevision, 0), Members},
		"member that was isolated":     {source(Members, "b", 4000, 0), hourly.From},
		"newer upload":                 {source("s3://latest", "b", 5100, time.Hour), "s3://latest"},
		"host that missed the restore": {source("cp-1:latest", "a", 900, time.Minute), hourly.From},
		"unreadable bucket":            {Source{From: "s3://latest"}, hourly.From},
	} {
		if got := rankSources([]Source{c.other, hourly}, "b", now).From(); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestRestoreNamesANewerSource(t *testing.T) {
	sources := Sources{{retention.Backup{Name: "the etcd member on cp-3", History: "b", Revision: 852}, Members, nil}}
	for revision, want := range map[int64]string{
		846: "the etcd member on cp-3 has newer data (revision 852 instead of 846); to keep that data: clusterctl etcd restore dev.yaml --from members",
		852: "",
	} {
		chosen := Kept{Record: &Record{Snapshot: etcdapi.Snapshot{ClusterID: "b", Revision: revision}}}
		if got := sources.Newer("dev.yaml", "cp-3:latest", chosen).Error(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestChecksumScriptFindsADamagedSnapshot(t *testing.T) {
	sum, file := sha256.Sum256([]byte("data")), filepath.Join(t.TempDir(), "etcd.db")
	for data, want := range map[string]int{"data": 0, "dada": codeDamaged} {
		if err := os.WriteFile(file, append([]byte(data), sum[:]...), 0o600); err != nil {
			t.Fatal(err)
		}
		cmd := exec.CommandContext(t.Context(), "sh", "-c", checksumScript, "checksum", file)
		if err := cmd.Run(); cmd.ProcessState.ExitCode() != want {
			t.Errorf("%s: %v, want exit code %d", data, err, want)
		}
	}
}
