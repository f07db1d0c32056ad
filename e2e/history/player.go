package history

import (
	"crypto/tls"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// Player plays one history.
type Player struct {
	Site
	T        testing.TB
	Dir      string    // of the spec and the state
	Name     string    // of the cluster
	Login    string    // the settings of the SSH provider
	Versions [2]string // of Kubernetes, before and after an upgrade
	Image    string    // of the tenant's pods

	// Trace has the exit code of each action's last command, and the members at the end.
	Trace   []string
	Effects Effects

	layout        layout
	spec, earlier settings
	faults        map[string]Fault      // that last, by machine
	destroyed     map[string]bool       // machines that are off for good
	private       map[string]netip.Addr // the node addresses of moved workers
	converging    bool                  // see recreateDestroyed
	during        *Interruption
	last          Result
	rotating      []string // the flags of the last rotation
	paused        bool
	finalized     bool                   // a spec has asked for the irreversible upgrade, after which emulate can have no effect
	unsettled     bool                   // see keepSettled
	rotated       bool                   // a rotation or a revocation has succeeded
	outdated      bool                   // see checkOutdatedState
	announced     string                 // the loss of tokens to which the operator has agreed in an unfinished recovery
	leaked        map[string]*tls.Config // by what has leaked: a credential from before its revocation
	changes       int                    // by events
	steps         atomic.Int64           // of the current action
	restoring     bool                   // the current command may discard writes
	ledger
}

// settings are what histories change in the spec.
type settings struct {
	planes, workers []string
	etcd            []string // nil with stacked etcd
	version         string
	emulate         bool // the upgrade to that version is reversible
	maxPods         int
	allowRemove     bool // the spec consents to the removal of the other members
	schedulable     bool // the control planes run the tenant
	missingManifest bool // an add-on names a file that does not exist
}

// Play fails the test with a message that starts with "invariant: " when one is broken.
func (p *Player) Play(actions []string) {
	p.must(Validate(actions))
	p.faults, p.destroyed, p.private, p.layout = map[string]Fault{}, map[string]bool{}, map[string]netip.Addr{}, layoutOf(actions)
	p.BeforeEachStep(p.beforeStep)
	for _, action := range actions {
		p.T.Logf("action %s", action)
		whole, interruption, interrupted := strings.Cut(action, "@")
		if p.during, p.last = nil, (Result{}); interrupted {
			steps, event, _ := strings.Cut(interruption, ":")
			after, err := strconv.Atoi(steps)
			if p.must(err); event == "" {
				p.during = &Interruption{After: after}
			} else {
				p.during = &Interruption{after, func() { p.act(event) }}
			}
		}
		p.count(func() { p.actLively(whole) })
		p.Trace = append(p.Trace, fmt.Sprintf("%s=%d", action, p.last.Code))
		p.Pass(5 * time.Second)
		p.checkWrites()
	}
	p.during = nil
	p.converge()
	p.traceMembers()
	p.restoreAtTheEnd(actions)
}

func (p *Player) must(err error) {
	if err != nil {
		p.T.Helper()
		p.T.Fatal(err)
	}
}

func (p *Player) broken(invariant string, details ...string) {
	p.T.Fatalf("invariant: %s: %s", invariant, strings.Join(details, ", "))
}

func (p *Player) path() string { return filepath.Join(p.Dir, "cluster.yaml") }

func (p *Player) edit(change func(*settings)) {
	p.earlier = p.spec
	change(&p.spec)
	p.finalized = p.finalized || p.spec.version == p.Versions[1] && !p.spec.emulate
	p.recreateDestroyed()
	hosts := func(names []string) (out string) {
		for _, name := range names {
			private := ""
			if address, moved := p.private[name]; moved {
				private = ", privateAddress: " + address.String()
			}
			out += fmt.Sprintf("{name: %s, address: %s%s}, ", name, p.Address(name), private)
		}
		return out
	}
	more := ""
	if p.spec.etcd != nil {
		more = "  etcd: {hosts: [" + hosts(p.spec.etcd) + "]}\n"
	}
	if p.spec.emulate {
		more += "  upgradePolicy: {emulate: true}\n"
	}
	manifests := ""
	if p.spec.missingManifest {
		manifests = ", manifests: [{name: missing, path: missing.yaml}]"
	}
	if p.spec.allowRemove {
		more += "  allowRemove: [" + strings.Join(without(p.layout.voters, *p.spec.members()...), ", ") + "]\n"
	}
	p.must(os.WriteFile(p.path(), fmt.Appendf(nil, `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: %s}
spec:
  kubernetes: {version: %s, kubeletConfig: {maxPods: %d}}
  provider: {ssh: {%s}}
  addons: {metrics: none%s}
  controlPlane: {schedulable: %t, hosts: [%s]}
  workers: [{name: default, hosts: [%s]}]
%s`, p.Name, p.spec.version, p.spec.maxPods, p.Login, manifests, p.spec.schedulable, hosts(p.spec.planes), hosts(p.spec.workers), more), 0o600))
}

// cli runs a command, in which SPEC stands for the spec.
func (p *Player) cli(words ...string) Result {
	line, during := strings.ReplaceAll(strings.Join(words, " "), "SPEC", p.path()), p.during
	if strings.Contains(line, "--yes") {
		p.during = nil
	} else {
		during = nil
	}
	p.restoring = strings.HasPrefix(line, "etcd restore")
	if p.last = p.Run(p.Dir, strings.Fields(line), during); p.last.Code == Killed {
		p.Effects.Fired++
	}
	said := p.last.Stdout + p.last.Stderr
	if p.T.Logf("clusterctl %s: exit code %d", line, p.last.Code); p.last.Code > 0 && !strings.Contains(line, "-o json") {
		p.T.Log(said[max(strings.Index(said, "\nerror"), len(said)-1500, 0):])
	}
	if strings.HasPrefix(line, "state recover") && p.last.Code != 0 { // The next run applies the recovered keys.
		p.announced += AnnouncesRevokedTokens.FindString(said)
	}
	// The first plan cannot foresee a fault, or the objects in a backup.
	foreseeable := during == nil && len(p.faults) == 0 && !p.restoring && !strings.Contains(said, "Incomplete:")
	printsImpact := !strings.Contains(line, "-o json")
	unannounced := Unannounced
	if strings.HasPrefix(line, "reboot") {
		unannounced = UnwarnedOutages
	}
	if more := unannounced(p.Disruptions(), said); len(more) > 0 && foreseeable && printsImpact {
		p.T.Log(said[:min(len(said), 1500)])
		p.broken("the confirmed impact names every restart, drain, outage and deletion", more...)
	}
	if _, more, exceeds := strings.Cut(said, ExceedsConfirmation); exceeds && foreseeable { // The site cannot see a loss of access.
		p.broken("no later plan exceeds the confirmed impact", more[:min(len(more), 300)])
	}
	for _, v := range p.Violations() {
		if v.Unless == nil || !v.Unless.MatchString(said+p.announced) {
			p.T.Log(said[:min(len(said), 1000)])
			p.broken(v.Text)
		}
	}
	return p.last
}

func without(all []string, some ...string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(name string) bool { return slices.Contains(some, name) })
}
