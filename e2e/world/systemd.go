package world

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	etcd      = "etcd.service"
	apiServer = "kube-apiserver.service"
	manager   = "kube-controller-manager.service"
	kubelet   = "kubelet.service"

	etcdBalancer = "clusterctl-etcd-balancer.service"
)

type unit struct {
	enabled, wanted bool
	process         *process // nil unless it runs
	restarts        int
	failure         string
	failed          time.Time
}

type process struct {
	*machine
	unit  string
	pid   int
	args  []string
	since time.Time
	saw   map[string]*file // the configuration at its start
	alive context.Context
	kill  func()
	// notified is set once the process has told systemd that it is ready.
	notified bool
	readyAt  time.Time // when it did so; zero if it was ready at once
	acted    time.Time // of a timer, a kubelet or a controller manager
	login    login
	backends []*machine // of a balancer, or the members of an API server

	member  *member   // of etcd
	leader  *process  // of etcd; nil without a quorum
	storage *database // of an API server; nil if it reaches no member that serves
	keys    []encryptionKey
	// viaBalancer is set for an API server that needs its host's etcd balancer.
	viaBalancer bool
}

func (p *process) flag(name string) string {
	for _, arg := range p.args {
		if key, value, _ := strings.Cut(arg, "="); strings.TrimPrefix(key, "--") == name {
			return value
		}
	}
	return ""
}

func (p *process) version() string { return path.Base(path.Dir(p.args[0])) }

// behavesAs returns the minor version that a component emulates, or else its own.
func (p *process) behavesAs() string {
	if emulated := p.flag("emulated-version"); emulated != "" {
		return "v" + emulated
	}
	return minor(p.version())
}

func (m *machine) unitNamed(name string) *unit {
	if m.units[name] == nil {
		m.units[name] = &unit{}
	}
	return m.units[name]
}

// running returns a unit's process after it has started up, or nil.
func (m *machine) running(name string) *process {
	if u := m.units[name]; u != nil && u.process != nil && time.Since(u.process.since) >= m.startTime(name) {
		return u.process
	}
	return nil
}

func (u *unit) state() string {
	switch {
	case u.process != nil && u.process.notified:
		return "active"
	case u.wanted:
		return "activating"
	}
	return "inactive"
}

// settings returns the values of a key in a unit file and its drop-ins.
func (m *machine) settings(name, key string) (out []string) {
	for _, part := range append([]string{unitDir + name}, m.below(unitDir+name+".d")...) {
		for line := range strings.Lines(strings.ReplaceAll(m.read(part), "\\\n", " ")) {
			if value, ok := strings.CutPrefix(line, key+"="); ok {
				out = append(out, strings.TrimSpace(value))
			}
		}
	}
	return out
}

var word = regexp.MustCompile(`"(\\.|[^"\\])*"|\S+`)

func commandLine(text string) []string {
	args := word.FindAllString(strings.ReplaceAll(strings.ReplaceAll(text, "$$", "$"), "%%", "%"), -1)
	for i, arg := range args {
		if plain, err := strconv.Unquote(arg); err == nil {
			args[i] = plain
		}
	}
	return args
}

func (m *machine) start(name string) {
	u := m.unitNamed(name)
	if name == apiServer && m.wantsEtcdBalancer() {
		m.start(etcdBalancer)
	}
	if u.wanted = true; u.process != nil {
		return
	}
	p := &process{machine: m, unit: name, pid: m.next(), since: time.Now(), args: []string{""}, saw: map[string]*file{}, notified: name != etcd && name != apiServer}
	for _, line := range m.settings(name, "ExecStart") {
		p.args = commandLine(line)
	}
	if slices.Contains(m.settings(name, "RemainAfterExit"), "yes") { // It is active without a main process.
		p.args = []string{""}
	}
	if !p.notified || name == manager {
		p.saw = maps.Clone(m.files)
		if !slices.Contains(m.planes, m) {
			m.planes = append(m.planes, m)
		}
	}
	p.alive, p.kill = context.WithCancel(m.power)
	u.process = p
	if err := p.initialize(); err != nil {
		p.crash(err)
	}
}

func (p *process) initialize() error {
	for _, arg := range append([]string{unitDir + p.unit}, p.args...) {
		_, name, _ := strings.Cut(arg, "=")
		if name = cmp.Or(name, arg); (strings.HasPrefix(name, "/etc/") || strings.HasPrefix(name, "/opt/")) && p.files[name] == nil {
			return fmt.Errorf("open %s: no such file or directory", name)
		}
	}
	switch p.unit {
	case etcd:
		return p.startEtcd()
	case apiServer:
		return p.startAPIServer()
	case kubelet:
		p.name = cmp.Or(p.flag("hostname-override"), p.name)
		p.byName[p.name] = p.machine
		return p.readKubeconfig()
	case manager:
		return p.readKubeconfig()
	}
	return nil
}

func (p *process) crash(cause error) {
	u := p.units[p.unit]
	u.end()
	u.failure, u.failed = "fatal: "+cause.Error(), time.Now()
}

func (u *unit) end() {
	if p := u.process; p != nil {
		if p.kill(); p.member != nil {
			p.member.db = p.member.db.clone()
		}
	}
	u.process = nil
}

func (m *machine) stop(name string) {
	u := m.unitNamed(name)
	u.end()
	u.wanted, u.restarts = false, 0
	if name == apiServer && slices.Contains(m.settings(etcdBalancer, "PartOf"), name) {
		m.stop(etcdBalancer)
	}
}

func (m *machine) wantsEtcdBalancer() bool {
	return slices.Contains(m.settings(apiServer, "Wants"), etcdBalancer) && m.files[unitDir+etcdBalancer] != nil
}

func (m *machine) halt() {
	for name := range m.units {
		m.stop(name)
	}
	m.cutPower()
	m.removeTree("/run")
	m.locks, m.bootAt = nil, time.Time{}
}

func (m *machine) boot() {
	if m.power != nil && m.on() {
		return
	}
	m.power, m.cutPower = context.WithCancel(context.Background())
	m.bootID, m.bootAt = fmt.Sprint("boot-", m.next()), time.Time{}
	for _, name := range slices.Sorted(maps.Keys(m.units)) {
		if m.units[name].enabled && m.files[unitDir+name] != nil {
			m.start(name)
		}
	}
}

// supervise restarts failed units, and runs the timers.
func (m *machine) supervise() {
	if !m.bootAt.IsZero() && time.Now().After(m.bootAt) {
		m.boot()
	}
	for name, u := range m.units {
		if u.wanted && u.process == nil && time.Since(u.failed) > 2*time.Second {
			u.restarts++
			m.start(name)
		}
	}
	if timer := m.running("clusterctl-renewal.timer"); timer != nil && time.Since(timer.acted) > 24*time.Hour {
		timer.acted = time.Now()
		m.renew()
	}
	if timer := m.running("etcd-backup.timer"); timer != nil && time.Since(timer.since) > 15*time.Minute && time.Since(timer.acted) > time.Hour {
		timer.acted = time.Now()
		m.backUp()
	}
}

// renew installs the certificates of the host's store that have become due.
func (m *machine) renew() {
	var store struct {
		Certificates []struct {
			Path  string
			Turns []struct {
				From time.Time
				PEM  string
			}
		}
	}
	_ = json.Unmarshal([]byte(m.read("/etc/kubernetes/pki/renewal.json")), &store) // Without a store, nothing is due.
	for _, c := range store.Certificates {
		for _, turn := range slices.Backward(c.Turns) {
			if f := m.files[c.Path]; f != nil && time.Now().After(turn.From) && f.written.Before(turn.From) {
				m.put(c.Path, file{mode: f.mode, owner: f.owner, text: turn.PEM})
			}
		}
	}
}
