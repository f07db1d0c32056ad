package troubleshoot

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/e2e/workflowtest"
	"clusterctl/phases/backup"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/workflows/etcdsnapshot"
	"clusterctl/phases/workflows/restore"
)

func TestQuorumIsLostOnlyWithoutALeader(t *testing.T) {
	list := etcdapi.Members{{ID: 1, Voter: true}, {ID: 2, Voter: true}, {ID: 3, Voter: true}}
	for _, want := range []string{"3 members, 0 healthy: the quorum is lost, so etcd rejects writes", "3 members, quorum is intact, but clusterctl could check only 1 of them",
		"3 members, 2 healthy: no failure can be tolerated", "3 members, 3 healthy: to keep quorum, at most 1 may fail"} {
		if got := quorum(list); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		for i := range list {
			if !list[i].Alive {
				list[i].Alive = true
				break
			}
		}
	}
}

func TestMemberProblemsHaveRemedies(t *testing.T) {
	for want, m := range map[string]struct {
		etcdapi.Health
		err error
	}{
		"read the etcd log: clusterctl ssh dev.yaml cp-1 --root -- journalctl --unit etcd": {err: errors.New("refused")},
		"check that port 2380 is open between the etcd hosts":                              {Health: etcdapi.Health{UnreachedPeers: []string{"cp-2"}}},
		"raise spec.etcd.quota, or free unused space: clusterctl etcd defrag ":             {Health: etcdapi.Health{Bytes: 90, Quota: 100}},
		"reclaim space: clusterctl etcd defrag dev.yaml":                                   {Health: etcdapi.Health{Alarms: []string{"NOSPACE"}}},
		"move etcd to a faster or dedicated disk":                                          {Health: etcdapi.Health{SyncSeconds: 0.064}},
	} {
		m.Name = workflowtest.CP
		found := judgeMember("dev.yaml", m.Health, m.err)
		if len(found) != 1 || !strings.HasPrefix(found[0].Remedy.String(), want) || found[0].Host != workflowtest.CP {
			t.Errorf("%s: findings %+v", want, found)
		}
	}
	if found := judgeMember("dev.yaml", etcdapi.Health{Name: workflowtest.CP, Bytes: 10, Quota: 100, SyncSeconds: 0.008, LeaderChanges: 1}, nil); len(found) > 0 {
		t.Errorf("findings of a healthy member: %+v", found)
	}
}

func TestEtcdStatusRecommendsTheNewestIntactBackup(t *testing.T) {
	o, _, hosts := workflowtest.Living(t)
	hosts.Stop(workflowtest.CP)
	recommends := func(from string) {
		t.Helper()
		want := "start the stopped members: clusterctl up " + o.Spec.Path + "; if they are lost, restore the newest data: clusterctl etcd restore " + o.Spec.Path + " --from " + from
		if _, err := Etcd(t.Context(), o); err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("error %v, want the source %s", err, from)
		}
	}
	recommends("FILE")
	id, _, _ := o.State.Identity()
	older, newer := filepath.Join(o.State.Path(), "backups", "etcd-20261201T120000Z.db"), filepath.Join(o.State.Path(), "backups", "etcd-20261202T120000Z.db")
	for i, path := range []string{older, newer} {
		workflowtest.WriteSnapshot(t, path, &backup.Record{ClusterUID: id.ClusterUID, Snapshot: etcdapi.Snapshot{ClusterID: id.EtcdClusterID, Revision: int64(i + 1)}})
	}
	recommends("latest")
	if err := os.Truncate(newer, 100); err != nil {
		t.Fatal(err)
	}
	recommends(older)
	if _, err := restore.Restore(t.Context(), o, restore.Options{Source: etcdsnapshot.Source{From: backup.Members}}); !workflowtest.Says(err, "start the host; if it is permanently lost, remove it from the spec or delete its machine") {
		t.Errorf("a restore without one member: %v", err)
	}
}
