package phases_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"clusterctl/components"
	"clusterctl/components/etcd"
	"clusterctl/components/resource"
	"clusterctl/phases"
	"clusterctl/phases/cluster"
	"clusterctl/phases/engine"
	"clusterctl/phases/phasetest"
	"clusterctl/phases/plan"
)

func TestReplacedMemberStartsWithTheCurrentMemberList(t *testing.T) {
	three := phasetest.SSHSpec("v1.37.3", 3, 0, "")
	for _, founders := range []int{1, 3} {
		w := newWorld(t)
		w.run(phasetest.SSHSpec("v1.37.3", founders, 0, ""))
		w.run(three)
		for _, name := range []string{"cp-1", "cp-2", "cp-3"} {
			_, steps := w.clone().look(three, func(c *cluster.Model) { c.Replace = cluster.Replacement{Host: name, Force: true} })
			var seeds []resource.File
			for _, s := range steps {
				if seed, ok := s.Want.(resource.Seed); ok {
					seeds = append(seeds, seed.File)
				}
			}
			if len(seeds) != 2 || seeds[1].Path != etcd.PermitPath {
				t.Fatalf("%d founders, %s: steps %q", founders, name, describe(steps))
			}
			if list := string(seeds[0].Content); !strings.Contains(list, "STATE=existing") || strings.Count(list, "https://") != 3 {
				t.Errorf("%d founders, %s starts with:\n%s", founders, name, list)
			}
		}
	}
}

func TestStartGuardIsAddedWithoutARestart(t *testing.T) {
	c := phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.3", 1, 0, ""), phasetest.NewSecrets(t))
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

// consumeSeeds adds the facts that the probe reports for a member with data.
func consumeSeeds(facts resource.Facts, name string) {
	for _, seed := range []string{"/etc/kubernetes/etcd-start.env", etcd.PermitPath} {
		facts[resource.Key{Host: name, Kind: resource.KindSeed, Name: seed}] = resource.Consumed(components.EtcdMemberDir + "/wal")
	}
}
