package simulation

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/e2e/history"
	"clusterctl/e2e/world"
	"clusterctl/phases/diagnostics/status"
)

// observed is the part of a result of status or doctor that names its tests.
type observed struct {
	Findings []struct{ Code, Check, Message string }
	Untested []status.Untested
}

func (s *site) observe(code int, command string) (out observed) {
	s.t.Helper()
	must(s.t, json.Unmarshal([]byte(s.exits(code, command+" -o json").Stdout), &out))
	return out
}

func (o observed) has(code string) bool {
	return slices.ContainsFunc(o.Findings, func(f struct{ Code, Check, Message string }) bool { return f.Code == code })
}

func (o observed) skips(test string) bool {
	return slices.ContainsFunc(o.Untested, func(u status.Untested) bool { return u.Test == test })
}

func (s *site) startDNSClient() {
	s.deployOne(func(d *appsv1.DeploymentSpec) { d.Template.Spec.DNSPolicy = corev1.DNSClusterFirst })
}

func TestStatusSaysWhatItDidNotTest(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1")
		s.exits(0, "status", "No problems.", "Not tested: "+status.DNSTest)
		s.startDNSClient()
		if seen := s.observe(0, "status"); len(seen.Untested) > 0 {
			t.Errorf("untested on a healthy cluster: %v", seen.Untested)
		}
		s.Inflict(history.PowerOff, "w-1")
		if seen := s.observe(4, "status"); !seen.skips(status.SandboxTest) || !seen.skips(status.DNSTest) {
			t.Errorf("untested with a dead worker: %v", seen.Untested)
		}
	})
}

func TestStatusResolvesNamesAsAPodDoes(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1")
		s.startDNSClient()
		s.SetConditions(world.Conditions{WildcardDomain: "corp.example"})
		for _, command := range []string{"status", "doctor"} {
			if seen := s.observe(1, command); !seen.has(status.SearchListCode) {
				t.Errorf("%s: %v", command, seen.Findings)
			}
		}

		// A tenant that forbids its pods all connections is no problem of the cluster.
		deny := &networkingv1.NetworkPolicy{ObjectMeta: metav1.ObjectMeta{Name: "deny"},
			Spec: networkingv1.NetworkPolicySpec{PolicyTypes: []networkingv1.PolicyType{networkingv1.PolicyTypeEgress}}}
		_, err := s.api("cp-1").NetworkingV1().NetworkPolicies("default").Create(t.Context(), deny, metav1.CreateOptions{})
		must(t, err)
		if seen := s.observe(0, "status"); !seen.skips(status.DNSTest) {
			t.Errorf("untested: %v", seen.Untested)
		}
	})
}

func TestSilentHostsAreNoEvidenceOfMissingBackups(t *testing.T) {
	scenarioWithBucket(t, func(t *testing.T, s *site, b *objectStore) {
		s.uploadTo(b)
		s.reach("cp-1")
		s.Inflict(history.PowerOff, "cp-1")
		for _, f := range s.observe(4, "status").Findings {
			if f.Check == "offsite-backup" {
				t.Errorf("with a fresh backup in the bucket: %s", f.Message)
			}
		}
		b.denies.Store(true)
		requireUnsaid(t, s.exits(4, "status", "cannot determine the newest off-site backup"), "no backup has been uploaded")
	})
}

func TestStatusWaitsForARunAndReportsItsOutcome(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1 w-2")
		operator := func(args ...string) history.Result {
			return s.Run(s.dir, append(args, s.dir+"/cluster.yaml"), nil)
		}
		s.edit("kubernetes: {", "kubernetes: {kubeletConfig: {maxPods: 50}, ")
		watched, started := make(chan history.Result, 1), false
		s.watch = func(change string) {
			if started || !strings.HasPrefix(change, "w-1: ") || !strings.Contains(change, "start kubelet") {
				return
			}
			started = true
			go func() { watched <- operator("status", "--watch") }()
			if r := operator("status", "--wait", "6s"); r.Code != 1 {
				t.Errorf("status --wait during a run exits with %d:\n%s", r.Code, tail(r))
			}
			operator("pause")
		}
		s.exits(8, "up --yes")
		if r := <-watched; r.Code != 1 {
			t.Errorf("status --watch of a stopped run exits with %d:\n%s", r.Code, tail(r))
		}
	})
}
