package simulation

import (
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/e2e/history"
)

// TestMembershipChangesKeepTheQuorumAndTheData covers the layouts that generated histories lack.
func TestMembershipChangesKeepTheQuorumAndTheData(t *testing.T) {
	for name, layouts := range map[string][]string{
		"FivePlanes":   {"cp-1", "cp-1 cp-2 cp-3 cp-4 cp-5", "cp-2 cp-4 cp-5"},
		"OtherPlanes":  {"cp-1 cp-2 cp-3", "cp-2 cp-3 cp-4", "cp-5 cp-6 cp-7"},
		"EtcdHosts":    {"cp-1 etcd-1", "cp-1 cp-2 cp-3 etcd-1 etcd-2 etcd-3", "cp-1 etcd-3"},
		"EtcdMoves":    {"cp-1 cp-2 cp-3", "cp-1 cp-2 cp-3 etcd-1 etcd-2 etcd-3", "cp-1 cp-2 cp-3", "cp-1 etcd-1"},
		"AllHostsMove": {"cp-1", "cp-2 etcd-1", "cp-3"},
	} {
		t.Run(name, func(t *testing.T) {
			scenario(t, func(t *testing.T, s *site) {
				for i, layout := range layouts {
					s.reach(layout + " w-1")
					s.requireInstalledOnly(layout + " w-1")
					s.requireMembers(layout[max(strings.Index(layout, "etcd"), 0):])
					secrets := s.api(strings.Fields(layout)[0]).CoreV1().Secrets("default")
					kept, err := secrets.List(t.Context(), metav1.ListOptions{})
					if must(t, err); len(kept.Items) != i {
						t.Errorf("%s: %d of %d Secrets", layout, len(kept.Items), i)
					}
					_, err = secrets.Create(t.Context(), &corev1.Secret{ObjectMeta: metav1.ObjectMeta{GenerateName: "kept"}}, metav1.CreateOptions{})
					must(t, err)
				}
			})
		})
	}
}

func TestSwapOfAFaultyControlPlaneAllowsARevocation(t *testing.T) {
	for _, fault := range []history.Fault{history.Destroy, history.Partition, history.LoseLogin} {
		t.Run(string(fault), func(t *testing.T) {
			scenario(t, func(_ *testing.T, s *site) {
				s.reach(three + " w-1")
				s.Inflict(fault, "cp-1")
				s.Pass(time.Minute)
				s.reach("cp-2 cp-3 cp-4 w-1")
				s.requireMembers("cp-2 cp-3 cp-4")
				s.exits(0, "certs revoke --yes --leaked kubeconfig")
			})
		})
	}
}

func TestSwapOfTheOnlyControlPlaneReadsTheOutgoingAPI(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.layOut("cp-1 w-1")
		s.exits(0, "up --yes")
		must(t, history.BindVolume(t.Context(), s.api("cp-1"), "cp-1"))
		s.layOut("cp-2 w-1")
		s.exits(2, "plan --detailed-exitcode", "the data of PVC default/data exists only on this host") // spec.allowRemove names the host.
		must(t, s.api("cp-1").CoreV1().PersistentVolumes().Delete(t.Context(), "data", metav1.DeleteOptions{}))
		if r := s.exits(2, "plan --detailed-exitcode"); strings.Contains(r.Stdout+r.Stderr, "cannot check") {
			t.Error(r)
		}
		for _, command := range []string{"etcd backup", "status", "up --yes", "plan --detailed-exitcode"} {
			s.exits(0, command)
		}
		_, err := s.api("cp-2").CoreV1().PersistentVolumeClaims("default").Get(t.Context(), "data", metav1.GetOptions{})
		must(t, err)
	})
}

const three = "cp-1 cp-2 cp-3"

var membershipChange = regexp.MustCompile(`Member(Add|Promote|Remove).*|.*(etcd\.service|etcd-start|: aside |remove the cluster)|DELETE /api/v1/nodes.*`)

// killThroughout kills a command after each change to etcd or to the list of hosts, and repeats it until it succeeds.
func (s *site) killThroughout(command string) {
	s.t.Helper()
	var mu sync.Mutex
	seen := map[string]bool{}
	for kills := 0; ; kills++ {
		kill, steps := &history.Interruption{}, 0
		s.watch = func(change string) {
			mu.Lock()
			defer mu.Unlock()
			key := membershipChange.FindString(change)
			if steps++; kill.After == 0 && key != "" && !seen[key] {
				kill.After, seen[key] = steps+1, true
			}
		}
		if r := s.run(command, kill); r.Code == 0 && kills > 0 {
			break
		} else if r.Code != history.Killed {
			s.t.Fatalf("%s: exit code %d after the kills %v:\n%s", command, r.Code, seen, tail(r))
		}
	}
	s.watch = nil
	s.exits(0, "plan --detailed-exitcode")
}

func TestMembershipChangesResumeAfterKills(t *testing.T) {
	for name, c := range map[string]struct{ from, to, members string }{
		"Growth":   {"cp-1 w-1", three + " w-1 w-2", three},
		"Rename":   {three, "cp-9 cp-2 cp-3", "cp-2 cp-3 cp-9"},
		"Exchange": {three + " w-1 w-2", "cp-2 cp-3 cp-4 w-2", "cp-2 cp-3 cp-4"},
		"EtcdHost": {three, three + " etcd-1", "etcd-1"},
		"Stacking": {three + " etcd-1", "cp-2", "cp-2"},
	} {
		t.Run(name, func(t *testing.T) {
			scenario(t, func(_ *testing.T, s *site) {
				s.reach(c.from)
				s.addresses["cp-9"] = s.Address("cp-1")
				s.layOut(c.to)
				s.killThroughout("up --yes")
				s.requireMembers(c.members)
				delete(s.addresses, map[bool]string{true: "cp-1", false: "cp-9"}[name == "Rename"])
				s.requireInstalledOnly(c.to)
			})
		})
	}
}

func TestReplacementOfALostMemberResumesAfterKills(t *testing.T) {
	scenario(t, func(_ *testing.T, s *site) {
		s.reach("cp-1")
		s.exits(3, "replace SPEC cp-1 --force --yes", "first add more hosts that run etcd to the spec, then run: clusterctl up cluster.yaml")
		s.reach(three)
		s.Inflict(history.LoseDisk, "cp-1")
		s.Pass(time.Minute)
		s.exits(3, "up --yes", "replace the host: clusterctl replace cluster.yaml cp-1")
		s.killThroughout("replace SPEC cp-1 --force --yes")
		s.requireMembers(three)
	})
}

func TestGrowthRestartsOnlyTheAPIServerAndUpdatesBalancersFirst(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1")
		changes := s.record(`^(cp|w)-1: (restart .*service|write /etc/kubernetes/balancer.json)`)
		s.reach(three + " w-1")
		if len(*changes) != 3 || (*changes)[2] != "cp-1: restart kube-apiserver.service" || strings.Count(fmt.Sprint(changes), "balancer.json") != 2 {
			t.Errorf("changes %q", *changes)
		}
	})
}

func TestShrinkingToOneMemberRemovesTheEtcdBalancer(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach(three + " w-1")
		changes := s.record(`^cp-1: (restart kube-apiserver|(stop|delete|remove|rm) .*etcd-balancer)`)
		s.reach("cp-1 w-1")
		if len(*changes) != 4 || (*changes)[0] != "cp-1: restart kube-apiserver.service" {
			t.Errorf("changes %q, want the API server's restart, then the removal of a unit and two files", *changes)
		}
	})
}

func TestGrowthDuringAnUpgradeKeepsTheVersionSkew(t *testing.T) {
	scenario(t, func(_ *testing.T, s *site) {
		s.reach("cp-1 w-1")
		s.version = versions[1]
		s.reach(three + " w-1 w-2")
		s.requireMembers(three)
	})
}

func TestRemovalPlanSaysWhatHappensToEtcdData(t *testing.T) {
	scenario(t, func(_ *testing.T, s *site) {
		s.reach(three + " w-1 w-2")
		s.layOut("cp-2 cp-3 cp-4 w-2")
		s.exits(0, "plan -o json", `"Kubernetes components and pods on cp-1, keeping its etcd data"`, `"Kubernetes components and pods on w-1"`)
		s.exits(0, "plan -o json --purge", `"Kubernetes components, pods and etcd data on cp-1"`, `"Kubernetes components and pods on w-1"`)
	})
}

func TestMembershipChangesWithFailedMembers(t *testing.T) {
	scenario(t, func(_ *testing.T, s *site) {
		s.reach(three)
		s.Inflict(history.LoseDisk, "cp-3")
		s.Pass(time.Minute)
		s.exits(3, "replace SPEC cp-2 --force --yes", "repair or replace the etcd members that do not respond first")
		s.layOut("cp-3")
		s.exits(3, "up --yes", "keep this host in the spec until enough other etcd members are healthy")
		s.reach("cp-1 cp-2 cp-4") // etcd accepts cp-4 only after the removal of cp-3.
		s.requireMembers("cp-1 cp-2 cp-4")

		s.Inflict(history.LoseDisk, "cp-2")
		s.Inflict(history.LoseDisk, "cp-4")
		s.Pass(time.Minute)
		const advice = "start etcd.service on every other host where it is stopped, then retry; if etcd still has no quorum, remove any lost hosts from the spec and restore the newest data: clusterctl etcd restore cluster.yaml --from members; for other options, see docs/guides/disaster-recovery.md"
		s.exits(3, "replace SPEC cp-2 --force --yes", advice)
		s.layOut("cp-1")
		s.exits(3, "up --yes", advice)
	})
}
