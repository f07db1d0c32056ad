package simulation

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/e2e/history"
	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
)

// diagnose inflicts a fault on some hosts, and judges doctor's report.
func (s *site) diagnose(fault history.Fault, hosts []string, want history.Diagnosis) string {
	s.t.Helper()
	for _, name := range hosts {
		s.Inflict(fault, name)
	}
	s.Pass(2 * time.Minute)
	report := s.exits(1, "doctor").Stdout
	s.t.Log(report)
	must(s.t, want.Judge(report))
	return report
}

func TestDiagnosisOfOneFault(t *testing.T) {
	const all = three + " w-1 w-2"
	for _, c := range []struct {
		fault history.Fault
		hosts string
		want  history.Diagnosis
	}{
		{history.PowerOff, "cp-1", history.Diagnosis{Names: []string{"[reachable] on cp-1"}, Destroy: true}},
		{history.PowerOff, "w-1", history.Diagnosis{Names: []string{"[reachable] on w-1"}, Destroy: true}},
		{history.PowerOff, "cp-1 cp-2", history.Diagnosis{Names: []string{"on cp-1, cp-2", "etcd has no quorum"}, Destroy: true}},
		{history.PowerOff, all, history.Diagnosis{Names: []string{"[reachable] on cp-1"}}}, // The operator may have lost the network.
		{history.LoseLogin, "cp-2", history.Diagnosis{Names: []string{"[reachable] on cp-2", "the host is running, because cp-1 can connect to it"}}},
		{history.LoseLogin, three, history.Diagnosis{Names: []string{"on cp-1, cp-2, cp-3", "the host is running"}}},
		{history.LoseLogin, all, history.Diagnosis{Names: []string{"[reachable] on cp-1", "connection refused"}}},
		{history.LoseDisk, "cp-3", history.Diagnosis{Names: []string{"on cp-3", "data"}, Destroy: true}},
		{history.LoseDisk, "cp-2 cp-3", history.Diagnosis{Names: []string{"cp-2"}, Destroy: true}},
		{history.Partition, "cp-3", history.Diagnosis{Names: []string{"on cp-3", "network"}}},
		{history.Partition, "w-2", history.Diagnosis{Names: []string{"w-2", "cannot reach"}}},
	} {
		t.Run(fmt.Sprint(c.fault, "_", strings.ReplaceAll(c.hosts, " ", "_")), func(t *testing.T) {
			scenario(t, func(_ *testing.T, s *site) {
				s.reach(all)
				s.diagnose(c.fault, strings.Fields(c.hosts), c.want)
			})
		})
	}
}

func TestDiagnosisOfAStoppedEtcdBalancer(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		const unit = "clusterctl-etcd-balancer.service"
		s.reach(three + " w-1")
		_, err := s.Console("cp-2").Run(t.Context(), host.Cmd{Args: []string{"systemctl", "stop", unit}})
		must(t, err)
		s.diagnose(history.Reconnect, nil, history.Diagnosis{Names: []string{"cp-2", unit}})
		s.exits(1, "status", unit+" is inactive")
		s.exits(0, "up --yes", unit+" is not running")
		s.exits(0, "doctor")
	})
}

func TestDiagnosisOfTheOperatorsClock(t *testing.T) {
	scenario(t, func(_ *testing.T, s *site) {
		s.reach(three + " w-1 w-2")
		s.OperatorAhead = 3 * time.Hour
		report := s.diagnose(history.Reconnect, nil, history.Diagnosis{Names: []string{"[clock] on cp-1", "correct the local machine's clock"}})
		if strings.Contains(report, "\n2. ") {
			s.t.Error("the report has more than one step")
		}
	})
}

func TestDiagnosisOfADeadHostInAnUpgrade(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach(three + " w-1 w-2")
		s.version = versions[1]
		s.layOut(three + " w-1 w-2")
		s.run("up --yes", &history.Interruption{After: 30})
		s.diagnose(history.PowerOff, []string{"cp-3"}, history.Diagnosis{Names: []string{"[reachable] on cp-3"}, Destroy: true})
		s.exits(1, "doctor", remedy.FillSpec("To list every finding: clusterctl doctor SPEC --all", "cluster.yaml"))
		s.exits(1, "doctor --all", "but the spec requires "+versions[1], "same fix as above")
	})
}

func TestDiagnosisOfTwoFaults(t *testing.T) {
	scenario(t, func(_ *testing.T, s *site) {
		s.reach(three + " w-1 w-2")
		s.Inflict(history.LoseLogin, "w-1")
		s.Inflict(history.LoseDisk, "cp-2")
		s.Pass(2 * time.Minute)
		s.exits(1, "doctor", "[reachable] on w-1", "has lost its data", "replace the host (this step discards data, so read its plan): clusterctl replace cluster.yaml cp-2")
	})
}

func TestDiagnosisOfARoleChange(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach(three + " w-1")
		s.edit("{name: cp-3, ", "{name: cp-4, address: "+s.Add("cp-4").String()+"}]}, workers: [{name: old, hosts: [{name: cp-3, ")
		s.edit("]}, workers: [{name: default", "]}, {name: default")
		s.exits(1, "doctor -o json", `"action": "remove cp-3 from the spec for now, and add it as a worker after the next run", "hosts": [ "cp-3" ], "editsSpec": true`,
			"then remove it from the cluster: clusterctl up cluster.yaml --allow-remove cp-3")
		if r := s.exits(3, "up --yes", "cannot be converted", "add --purge to that run, or the host keeps its etcd data, which contains every API object"); strings.Contains(r.Stderr, "Impact") {
			t.Errorf("a plan precedes the refusal:\n%s", r.Stderr)
		}
	})
}

func TestDiagnosisWithAHundredWorkers(t *testing.T) {
	scenario(t, func(_ *testing.T, s *site) {
		names := slices.Clone(history.Planes)
		for i := range 100 {
			name := fmt.Sprintf("w-%03d", i)
			names, s.addresses[name] = append(names, name), s.Add(name)
		}
		s.apply(names, "up", versions[0])
		s.diagnose(history.Partition, names[3:4], history.Diagnosis{Names: names[3:4]})
		s.Inflict(history.Reconnect, names[3])
		s.diagnose(history.PowerOff, names[3:], history.Diagnosis{Names: []string{"[reachable] on w-000"}})
	})
}

func TestReplacementEndsTheRolloutThatItFinishes(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach(three + " w-1")
		s.edit("kubernetes: {", "kubernetes: {apiServerArgs: {event-ttl: 2h}, ")
		kill, steps := &history.Interruption{}, 0
		s.watch = func(change string) {
			if steps++; kill.After == 0 && strings.Contains(change, "kube-apiserver.service") {
				kill.After = steps + 3
			}
		}
		s.run("up --yes", kill)
		s.watch = nil
		s.exits(0, "plan", "has not finished")
		s.exits(0, "replace SPEC w-1 --force --yes")
		if r := s.exits(0, "plan --detailed-exitcode"); strings.Contains(r.Stdout+s.exits(0, "doctor").Stdout, "has not finished") {
			t.Error(r.Stdout)
		}
	})
}

func TestPlanNamesARenamedHost(t *testing.T) {
	scenario(t, func(_ *testing.T, s *site) {
		s.reach("cp-1 w-1")
		s.edit("{name: w-1,", "{name: w-9,")
		s.exits(0, "plan", "w-1 is renamed to w-9")
	})
}

func TestDiagnosisOfAPausedUpgrade(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1")
		s.version = versions[1]
		s.layOut("cp-1 w-1")
		s.exits(0, "upgrade --yes --pause-after apiserver")
		report := s.run("doctor", nil).Stdout
		if !strings.Contains(report, "an upgrade is paused after apiserver") || !strings.Contains(report, "when the paused upgrade may continue") {
			t.Error(report)
		}
	})
}
