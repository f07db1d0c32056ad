package history

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"k8s.io/client-go/kubernetes"
)

// step is one of doctor's next steps.
type step struct {
	Action, Command string
	EditsSpec       bool
	Fallback        bool
}

var (
	prompts        = regexp.MustCompile(`^clusterctl (up|upgrade|reboot|replace|state recover|etcd (restore|defrag)|certs (revoke|rotate|recover)) `)
	wantedVersion  = regexp.MustCompile(`set spec.kubernetes.version to (v\d+\.\d+\.\d+)`)
	runningVersion = regexp.MustCompile(`to the running version, (v[\d.]+), for the restore`)
	removedWorker  = regexp.MustCompile(`--allow-remove w-\d`)
	outdatedSpec   = regexp.MustCompile(`list the cluster's current control-plane hosts|error \[stale-state\] on (cp|etcd)-(?s:.*)its recovery is not finished`)
	replacement    = regexp.MustCompile(`-> replace the host:\s+clusterctl (replace .*)`)
	lastCommand    = regexp.MustCompile(`clusterctl [a-z][^"\\;]*`)
)

// doctor returns the next steps, and whether the cluster is healthy. Without a report, the step is the command in the error.
func (p *Player) doctor() ([]step, bool) {
	r := p.cli("doctor SPEC -o json")
	var report struct {
		NextSteps []step
		Findings  []struct{ Host, Severity, Message string }
	}
	if json.Unmarshal([]byte(r.Stdout), &report) != nil {
		p.T.Log(r.Stderr)
		return []step{{Command: lastCommand.FindString(r.Stderr)}}, false
	}
	for _, f := range report.Findings {
		if strings.HasPrefix(f.Message, "etcd has no quorum") && p.eachServer(p.spec.planes, func(string, kubernetes.Interface) {}) > 0 {
			p.broken("doctor reports a lost quorum only if no API server is ready", f.Message)
		}
	}
	for _, f := range report.Findings[:min(len(report.Findings), 5)] {
		if f.Severity == "error" {
			p.T.Logf("finding: %s: %.200s", f.Host, f.Message)
		}
	}
	return report.NextSteps, r.Code == 0
}

// follow does what an operator does who knows only doctor's steps.
func (p *Player) follow(steps []step) {
	p.paused = false
	succeeded := false
	for _, s := range steps {
		p.T.Logf("next step: %+v", s)
		if removed := removedWorker.FindString(s.Action + " " + s.Command); removed != "" && strings.HasPrefix(s.Action, "get the updated spec") {
			p.cli("up SPEC --yes", removed) // The operator took the worker out of the spec, and has lost the state since.
		} else if s.EditsSpec && (strings.HasPrefix(s.Action, "keep") || strings.HasPrefix(s.Action, "get the updated spec")) {
			p.edit(func(s *settings) { *s.members() = slices.Clone(p.layout.voters) })
		} else if strings.Contains(s.Action, "add the host to the spec") { // A removed host has returned, and no state knows its address.
			p.edit(func(s *settings) { *s.members(), s.workers = slices.Clone(p.layout.voters), Workers })
			p.up()
			for _, named := range replacement.FindAllStringSubmatch(p.last.Stderr, -1) { // Only this run can see that the host missed a restore.
				p.cli(named[1], "--yes")
			}
		} else if strings.HasPrefix(s.Action, "shut down that machine") {
			p.shutDownRemovedServers()
		} else if _, current, found := strings.Cut(s.Action, "list the cluster's current members: "); found {
			p.edit(func(s *settings) { *s.members() = strings.Split(current, ", ") })
		} else if s.EditsSpec {
			p.giveUp(slices.DeleteFunc(slices.Clone(p.layout.voters), func(name string) bool { return !strings.Contains(s.Action, name) }))
		}
		if !prompts.MatchString(s.Command) || s.Fallback && succeeded {
			continue
		}
		if strings.Contains(s.Command, " restore ") {
			p.excuseUnreachable()
		}
		if command, found := strings.CutSuffix(s.Command, " FILE"); found { // The backups were lost with the state, so the operator finds a copy.
			s.Command = command + " " + strings.Replace(p.backup.path, filepath.Join(p.Dir, ".clusterctl"), p.Dir+".lost", 1)
		}
		succeeded = p.consenting(strings.TrimPrefix(s.Command, "clusterctl "), "--yes").Code == 0
	}
}

// consenting repeats a command that leaves a decision to the operator: to remove control planes, to change the version,
// to update the spec, or to keep a host with a volume.
func (p *Player) consenting(words ...string) Result {
	r := p.cli(words...)
	if version := wantedVersion.FindStringSubmatch(r.Stderr); version != nil {
		p.edit(func(s *settings) { s.version, s.emulate = version[1], false })
		r = p.cli(words...)
	}
	if version := runningVersion.FindStringSubmatch(r.Stderr); version != nil {
		p.edit(func(s *settings) { s.version = version[1] })
		r = p.cli(words...)
	}
	if strings.Contains(r.Stderr, "spec.upgradePolicy.emulate to true") {
		p.edit(func(s *settings) { s.version, s.emulate = p.Versions[1], true })
		r = p.cli(words...)
	}
	if strings.Contains(r.Stderr, "to allow this, set spec.allowRemove") {
		p.edit(func(s *settings) { s.allowRemove = true })
		r = p.cli(words...)
	}
	if outdatedSpec.MatchString(r.Stderr) || strings.Contains(r.Stderr, "list those hosts in the spec") {
		p.edit(func(s *settings) { *s.members() = slices.Clone(p.layout.voters) })
		r = p.cli(words...)
	}
	if strings.Contains(r.Stderr, `"local-volumes" check failed`) {
		p.edit(func(s *settings) { s.workers = Workers })
		p.up()
	}
	if strings.Contains(r.Stderr, "to confirm the removal") {
		p.up()
	}
	return p.last
}

// giveUp takes etcd members out of the spec. Their number must stay odd.
func (p *Player) giveUp(names []string) {
	if left := without(*p.spec.members(), names...); len(left) > 0 && len(left) < len(*p.spec.members()) {
		if !p.hasCopy(left[0], "/registry/") {
			slices.Reverse(left)
		}
		p.edit(func(s *settings) { *s.members() = slices.Sorted(slices.Values(left[:len(left)-1+len(left)%2])) })
	}
}

// repair follows doctor while the faults last. The operator takes the control planes that are off for lost.
func (p *Player) repair() {
	p.giveUp(slices.DeleteFunc(slices.Clone(p.layout.voters), func(name string) bool { return p.faults[name] != PowerOff }))
	steps, _ := p.doctor()
	p.follow(steps)
}

// converge requires that doctor's steps reach one healthy cluster in two rounds, and that the spec can then be applied.
func (p *Player) converge() {
	p.T.Log("the faults stop")
	p.converging = true
	p.edit(func(*settings) {}) // This recreates the destroyed machines of the spec.
	p.heal()
	var promised []symptom
	for round := 0; ; round++ {
		steps, healthy := p.doctor()
		report := p.lastCheckup()
		p.checkPromises(report, promised)
		if healthy {
			break
		}
		if round == 2 {
			p.broken("doctor's steps repair the cluster in two rounds", fmt.Sprint(steps))
		}
		promised = report.promised(steps)
		p.follow(steps)
		p.Pass(time.Minute)
	}
	if p.cli("plan SPEC --detailed-exitcode").Code != 0 {
		if p.up(); p.last.Code != 0 || p.cli("plan SPEC --detailed-exitcode").Code != 0 {
			p.broken("a healthy cluster reaches an empty plan")
		}
	}
	p.checkOneCluster()
}

// settle converges, and then requires that all machines can join the cluster.
func (p *Player) settle() {
	p.converge()
	var status struct{ Unfinished []struct{ Kind string } }
	p.must(json.Unmarshal([]byte(p.cli("status SPEC -o json").Stdout), &status))
	if len(*p.spec.members()) < len(p.layout.voters) || len(p.spec.workers) < len(Workers) {
		p.edit(func(s *settings) { *s.members(), s.workers = p.layout.voters, Workers })
		if p.up(); p.last.Code != 0 { // A removed host can still have its data.
			p.converge()
		}
		if len(*p.spec.members()) < len(p.layout.voters) {
			p.broken("a repaired cluster can grow")
		}
	}
	p.converging, p.paused, p.announced, p.unsettled = false, false, "", len(status.Unfinished) > 0
}

func (p *Player) traceMembers() {
	var status struct{ Members []struct{ Name string } }
	p.must(json.Unmarshal([]byte(p.cli("etcd status SPEC -o json").Stdout), &status))
	for _, m := range status.Members {
		p.Trace = append(p.Trace, m.Name)
	}
}
