package simulation

import (
	"encoding/json"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components"
	"clusterctl/components/release"
	"clusterctl/e2e/history"
	"clusterctl/phases/storage/state"
)

const (
	etcdUnit      = components.UnitDir + "/etcd.service"
	runtimeConfig = "/etc/containerd/config.toml"
	upstreamPause = `sandbox = "` + release.PauseImage
)

// age gives the state and the hosts the record of an earlier release, and applies that release's defaults.
func (s *site) age(layout string, format int) {
	s.t.Helper()
	withFormat := func(text []byte) []byte {
		var record map[string]any
		must(s.t, json.Unmarshal(text, &record))
		if record["format"] = map[string]int{"version": format, "created": format}; format == release.Format1 {
			delete(record, "format")
		}
		out, err := json.Marshal(record)
		must(s.t, err)
		return out
	}
	rewrite := func() {
		path := s.stateFile("identity.json")
		text, err := os.ReadFile(path)
		must(s.t, err)
		must(s.t, os.WriteFile(path, withFormat(text), 0o600))
		for name := range strings.FieldsSeq(layout) {
			s.Write(name, components.IdentityPath, string(withFormat([]byte(s.Read(name, components.IdentityPath)))), 0)
		}
	}
	rewrite()
	for _, phase := range []string{"etcd", "apiserver", "runtime", "nodes", "addons"} { // A single phase applies no pending default.
		s.exits(0, "up --yes --phase "+phase)
	}
	rewrite()
}

func (s *site) state() *state.Dir { return state.Open(s.dir+"/cluster.yaml", "sim") }

func (s *site) format() release.Format {
	id, _, err := s.state().Identity()
	must(s.t, err)
	return id.Format
}

// configuration returns the files that depend on defaults, by host and path.
func (s *site) configuration(layout string) map[string]string {
	out := map[string]string{}
	for name := range strings.FieldsSeq(layout) {
		for _, path := range []string{etcdUnit, runtimeConfig, components.UnitDir + "/clusterctl-balancer.service", components.UnitDir + "/clusterctl-policies.service"} {
			out[name+path] = s.Read(name, path)
		}
	}
	return out
}

func (s *site) workloadPods() (uids []string) {
	pods, err := s.api("cp-1").CoreV1().Pods("default").List(s.t.Context(), metav1.ListOptions{})
	must(s.t, err)
	for _, p := range pods.Items {
		uids = append(uids, string(p.UID)+p.Name)
	}
	return slices.Sorted(slices.Values(uids))
}

func TestOneUpGivesAnOlderClusterTodaysDefaults(t *testing.T) {
	for name, c := range map[string]struct {
		format int
		lines  []string
	}{
		"Format1": {release.Format1, []string{"new default: bundled images are named", "new default: etcd compares the members' data", "new default: the API load balancer"}},
		"Format7": {release.Format7, []string{"new default: the API load balancer", "new default: etcd sends progress notifications"}},
	} {
		t.Run(name, func(t *testing.T) {
			scenario(t, func(t *testing.T, s *site) {
				const layout = three + " w-1"
				s.reach(layout)
				today := s.configuration(layout)
				s.age(layout, c.format)
				must(t, history.Deploy(t.Context(), s.api("cp-1"), "default", "web", 2))
				s.Pass(10 * time.Second)
				pods := s.workloadPods()
				if maps.Equal(s.configuration(layout), today) || len(pods) != 2 {
					t.Fatalf("the cluster already has today's defaults, or lacks pods: %v", pods)
				}
				s.exits(0, "status")
				s.exits(2, "plan --detailed-exitcode", c.lines...)
				evictions := s.record(`eviction`)
				s.exits(0, "up --yes", c.lines...)
				if !maps.Equal(s.configuration(layout), today) || !slices.Equal(s.workloadPods(), pods) || len(*evictions) > 0 {
					t.Errorf("the files differ from a new cluster's, or pods were replaced: %v", *evictions)
				}
				requireUnsaid(t, s.exits(0, "plan --detailed-exitcode"), "new default")
				reserves := strings.Contains(s.Read("w-1", "/etc/kubernetes/kubelet-config.yaml"), "kubeReserved")
				if f := s.format(); f.Version != release.NewestFormat || f.Pending != 0 || reserves != (c.format != release.Format1) {
					t.Errorf("format %+v, reservations %t", f, reserves)
				}
			})
		})
	}
}

func TestOnlyAnOrdinaryUpStopsForANewDefault(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		const layout = "cp-1 w-1 w-2"
		s.reach(layout)
		s.age(layout, release.Format1)
		r, err := release.For(s.version)
		must(t, err)
		for _, c := range r.Components {
			if c.Name == "coredns" {
				must(t, history.Deploy(t.Context(), s.api("cp-1"), "default", c.Artifacts[0].Image.Reference, 2))
			}
		}
		s.Pass(10 * time.Second)
		const stop = "add --skip-check image-names"
		changes := s.record(`write|start|remove`)
		if s.exits(1, "up --yes", stop); len(*changes) > 0 {
			t.Errorf("the stopped run has made changes: %q", *changes)
		}

		s.exits(0, "etcd backup")
		for _, command := range []string{"replace SPEC w-2 --yes --force", "etcd restore --yes --from latest", "certs revoke --yes --leaked kubeconfig"} {
			s.exits(0, command)
			if !strings.Contains(s.Read("w-2", runtimeConfig), upstreamPause) || !strings.Contains(s.Read("cp-1", etcdUnit), "InitialCorruptCheck") || s.format().Pending != release.WorkloadDefaults {
				t.Fatalf("%s must write today's units, and leave the image names pending: %+v", command, s.format())
			}
		}
		s.Inflict(history.PowerOff, "w-1")
		s.Pass(2 * time.Minute)
		s.exits(4, "up --yes")
		s.exits(4, "plan", "the new defaults that affect workloads stay pending during a repair; to apply them when the cluster is healthy: clusterctl up cluster.yaml")
		s.Inflict(history.PowerOn, "w-1")
		s.Pass(2 * time.Minute)

		s.exits(1, "up --yes", stop)
		s.exits(0, "up --yes --skip-check image-names", "new default: bundled images are named")
		if s.exits(0, "plan --detailed-exitcode"); strings.Contains(s.Read("w-2", runtimeConfig), upstreamPause) {
			t.Error("the nodes keep upstream's image names")
		}
	})
}

func TestNewDefaultsResumeAfterKills(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		const layout = "cp-1 w-1"
		s.reach(layout)
		today := s.configuration(layout)
		s.age(layout, release.Format1)
		for after := 1; ; after += 4 {
			if r := s.run("up --yes", &history.Interruption{After: after}); r.Code == 0 {
				break
			} else if r.Code != history.Killed {
				t.Fatalf("exit code %d in the run that would be killed at step %d:\n%s", r.Code, after, tail(r))
			}
		}
		if s.exits(0, "plan --detailed-exitcode"); !maps.Equal(s.configuration(layout), today) {
			t.Error("the files differ from a new cluster's")
		}
	})
}
