package phases_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"clusterctl/components/etcd"
	"clusterctl/components/resource"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/plan"
)

func TestStartGuardIsAddedWithoutARestart(t *testing.T) {
	c := phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 1, 0, ""), phasetest.NewSecrets(t))
	facts := phasetest.Installed(t, c)
	delete(facts, resource.Key{Host: "cp-1", Kind: resource.KindFile, Name: "/etc/systemd/system/etcd.service.d/require-data.conf"})
	if steps := phasetest.StepsOf(phasetest.PlanOf(t, c, phases.Up(), facts)); len(steps) != 1 || steps[0].Verb != plan.Create {
		t.Errorf("steps %+v", steps)
	}
}

// The plan was made while no member responded, so only the engine can tell that the founder is a voter.
func TestStartPermitIsRefusedForAVoter(t *testing.T) {
	s, _ := joining(t)
	s.Env.Cluster.EtcdRan = true
	permit := engine.Phase{Waves: func(*cluster.Model) ([]engine.Wave, error) {
		return []engine.Wave{{Resources: []resource.Resource{resource.Seed{File: resource.File{Host: "cp-1", Path: etcd.PermitPath}}}}}, nil
	}}
	err := s.Run(t.Context(), phasetest.PlanOf(t, s.Env.Cluster, []engine.Phase{permit}, nil))
	if err == nil || !strings.Contains(err.Error(), "to find the repair: clusterctl doctor ") || len(s.Fakes["cp-1"].Paths()) > 0 {
		t.Errorf("error %v, files %q", err, s.Fakes["cp-1"].Paths())
	}
}

func TestNewMemberWithAnotherMemberListIsStoppedAtOnce(t *testing.T) {
	s, members := joining(t)
	members.Absent["https://192.0.2.12:2380"] = true
	synctest.Test(t, func(t *testing.T) {
		time.AfterFunc(time.Second, func() {
			members.Mutex.Lock()
			defer members.Mutex.Unlock()
			members.Members[1].Split = true
		})
		if err := join(t, s, members); err == nil || !strings.Contains(err.Error(), "gave up after 1s") || !strings.Contains(err.Error(), "separate etcd cluster") {
			t.Errorf("error %v", err)
		}
	})
	if !slices.Contains(s.Log, "done cp-2 stop etcd.service") || len(members.Members) != 1 {
		t.Errorf("steps %q, members %+v", s.Log, members.Members)
	}
}
