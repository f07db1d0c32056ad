package history

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
)

// emergencies are the arguments of the action "emergency".
var emergencies = []string{"revoke", "renew", "backup", "replace"}

// WithEmergency returns a short history of a seed that ends with an emergency. Any four consecutive seeds have all kinds.
func WithEmergency(seed uint64) []string {
	return append(Generate(seed, 4), "emergency:"+emergencies[seed%uint64(len(emergencies))])
}

// mostRefusals is how often an emergency command may refuse before its advice must have led to success.
const mostRefusals = 3

// result is the part of a command's JSON result that an operator acts on.
type result struct {
	Changes        struct{ Total int }
	RemainingHosts []string
	Error          struct {
		Message string
		Steps   []struct {
			Action string
			Args   []string
		}
	}
}

// emergency requires that a command finishes on any cluster with a quorum, at the latest after following its own advice.
// Hosts that are off stay off. The tenant has a bare pod and a Job, and the spec names a manifest that does not exist.
func (p *Player) emergency(kind string) {
	p.Pass(2 * noticeTime)
	command := p.emergencyCommand(kind)
	if command == "" || !p.hasWorkingMajority() {
		return
	}
	p.paused = false
	p.addObstacles()
	defer p.removeObstacles()
	for refusals := 0; ; refusals++ {
		var out result
		r := p.cli(command, "-o json")
		_ = json.Unmarshal([]byte(r.Stdout), &out) // A backup has another result.
		skipsOnlyFaulty := !slices.ContainsFunc(out.RemainingHosts, func(name string) bool { return p.faults[name] == "" })
		if r.Code == 0 || r.Code == skipped && kind != "revoke" && out.Changes.Total > 0 && skipsOnlyFaulty {
			return
		}
		if p.T.Log(out.Error.Message); refusals == mostRefusals {
			p.broken("an emergency command finishes", fmt.Sprintf("%s, exit code %d", kind, r.Code), r.Stderr[max(len(r.Stderr)-500, 0):])
		}
		p.followAdvice(out)
	}
}

// emergencyCommand returns "" if there is no worker to replace.
func (p *Player) emergencyCommand(kind string) string {
	if kind != "replace" {
		return map[string]string{"revoke": "certs revoke SPEC --yes --leaked kubeconfig", "renew": "certs rotate SPEC --yes", "backup": "etcd backup SPEC"}[kind]
	}
	for _, name := range without(p.spec.workers, volumeHost) {
		if p.faults[name] == "" {
			return "replace SPEC --force --yes " + name
		}
	}
	return ""
}

// hasWorkingMajority reports whether the API is ready, and most control planes and etcd hosts of the spec are on.
func (p *Player) hasWorkingMajority() bool {
	mostlyOn := func(names []string) bool {
		return 2*len(slices.DeleteFunc(slices.Clone(names), func(name string) bool { return p.faults[name] == PowerOff })) > len(names)
	}
	return mostlyOn(p.spec.planes) && mostlyOn(*p.spec.members()) && p.eachServer(p.spec.planes, func(string, kubernetes.Interface) {}) > 0
}

// followAdvice does what the error of a command says. The operator can repair a login or a network, but not a dead host.
func (p *Player) followAdvice(out result) {
	for name, fault := range p.faults {
		if fault != PowerOff && strings.Contains(out.Error.Message, name) {
			p.Inflict(ends[fault], name)
			delete(p.faults, name)
		}
	}
	for _, s := range out.Error.Steps {
		advised := strings.Join(s.Args, " ")
		switch {
		case strings.Contains(s.Action, "stuckBudget"):
			p.removeTenantPods()
		case strings.Contains(s.Action, "spec.allowRemove"):
			p.editInPlace(func(s *settings) { s.allowRemove = true })
		case strings.HasPrefix(advised, "clusterctl doctor "):
			steps, _ := p.doctor()
			p.follow(steps)
		case prompts.MatchString(advised) && !strings.HasPrefix(advised, "clusterctl certs revoke "): // The next round is that retry.
			p.editInPlace(func(s *settings) {
				s.missingManifest = s.missingManifest && !strings.HasPrefix(advised, "clusterctl up")
			}) // Applying the spec needs its inputs.
			p.consenting(strings.TrimPrefix(advised, "clusterctl "), "--yes")
		}
	}
	p.Pass(2 * noticeTime)
}

// editInPlace is edit for a change that "older-spec" does not revert.
func (p *Player) editInPlace(change func(*settings)) {
	earlier := p.earlier
	p.edit(change)
	p.earlier = earlier
}

// obstaclePods has the kinds of the owners of pods that nothing can restart, by the name of the pod.
var obstaclePods = map[string]string{"bare": "", "job": "Job"}

func (p *Player) addObstacles() {
	p.editInPlace(func(s *settings) { s.missingManifest = true })
	p.eachServer(p.spec.planes, func(_ string, api kubernetes.Interface) {
		for name, owner := range obstaclePods {
			// Another API server may have created it.
			_, _ = api.CoreV1().Pods("default").Create(p.T.Context(), PodWithCA(name, p.Image, owner), metav1.CreateOptions{})
		}
	})
	p.Pass(10 * time.Second)
}

func (p *Player) removeObstacles() {
	p.editInPlace(func(s *settings) { s.missingManifest = false })
	p.removeTenantPods()
}

func (p *Player) removeTenantPods() {
	p.eachServer(p.spec.planes, func(_ string, api kubernetes.Interface) {
		for name := range obstaclePods {
			// It may be gone already.
			_ = api.CoreV1().Pods("default").Delete(p.T.Context(), name, metav1.DeleteOptions{GracePeriodSeconds: new(int64(0))})
		}
	})
}
