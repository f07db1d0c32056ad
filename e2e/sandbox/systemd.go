package sandbox

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

const (
	// Poison keeps a unit from starting if it is in the unit's definition, or in a file below /etc that the definition names.
	Poison = "poison"
	// PackageUnitDir holds the units that do not belong to clusterctl.
	PackageUnitDir = "/usr/local/lib/systemd/system"

	unitDir      = "/etc/systemd/system"
	trialService = "clusterctl-trial.service" // the only unit whose command is executed
	trialTimer   = "clusterctl-trial.timer"
)

type systemd struct {
	units map[string]*unit
	jobs  []func() // run after the current command
}

type unit struct {
	definition string // the unit file and its drop-ins at the last reload
	state      string // ActiveState
	inputs     string // checksum of what the unit read at its start
}

// Running returns a checksum of the definition and the configuration that each active unit has started with.
func (m *Machine) Running() map[string]string {
	m.mu.Lock()
	defer m.mu.Unlock()
	running := map[string]string{}
	for name, u := range m.units {
		if u.state == "active" {
			running[name] = u.inputs
		}
	}
	return running
}

// ExpireTrial lets the rollback timer expire, if it is active.
func (m *Machine) ExpireTrial() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.expireTrial()
	m.runJobs()
}

func (m *Machine) expireTrial() {
	if m.unit(trialTimer).state == "active" {
		m.runTrialService()
	}
}

func (m *Machine) runTrialService() {
	m.execute(m.unit(trialService).value("ExecStart"), strings.NewReader(""), nil, m.t.Output())
}

func (m *Machine) runJobs() {
	for len(m.jobs) > 0 && !m.halted {
		job := m.jobs[0]
		m.jobs = m.jobs[1:]
		job()
	}
}

// unit returns a unit. Like systemd, it keeps the definition of a unit in use until the next reload.
func (m *Machine) unit(name string) *unit {
	if u := m.units[name]; u == nil || u.state == "inactive" && (u.definition == "" || !m.enabled(name)) {
		m.units[name] = &unit{definition: m.definition(name), state: "inactive"}
	}
	return m.units[name]
}

// unitFile returns the path of a unit's file, or "".
func (m *Machine) unitFile(name string) string {
	for _, dir := range []string{unitDir, PackageUnitDir} {
		if m.Read(dir+"/"+name) != "" {
			return dir + "/" + name
		}
	}
	return ""
}

func (m *Machine) definition(name string) string {
	text := m.Read(m.unitFile(name))
	if text == "" {
		return ""
	}
	dropIns := map[string]string{}
	for _, dir := range []string{PackageUnitDir, unitDir} {
		for _, file := range m.glob(dir + "/" + name + ".d/*.conf") {
			dropIns[path.Base(file)] = m.Read(file)
		}
	}
	for _, file := range slices.Sorted(maps.Keys(dropIns)) {
		text += dropIns[file]
	}
	return text
}

// value returns the last value of a key in the unit's definition.
func (u *unit) value(key string) (value string) {
	for line := range strings.Lines(u.definition) {
		if v, ok := strings.CutPrefix(line, key+"="); ok {
			value = strings.TrimSpace(v)
		}
	}
	return value
}

var (
	configPath = regexp.MustCompile(`/etc/[\w./-]+`)
	// noEffect matches the lines of a definition that make no difference to a running program.
	noEffect = regexp.MustCompile(`(?m)^(#|\[|After=).*\n`)
)

// start starts or restarts a unit, and reports whether it runs.
func (m *Machine) start(name string) bool {
	u := m.unit(name)
	if u.definition == "" {
		return false
	}
	if name == trialService {
		m.jobs = append(m.jobs, m.runTrialService, m.expireTrial) // If the service fails, its timer starts it again.
		return true
	}
	inputs := noEffect.ReplaceAllString(u.definition, "")
	for _, file := range configPath.FindAllString(inputs, -1) {
		inputs += m.Read(file)
	}
	if strings.Contains(inputs, Poison) || m.OnStart != nil && !m.OnStart(name) {
		u.state = "failed"
		return false
	}
	u.state, u.inputs = "active", fmt.Sprintf("%.6x", sha256.Sum256([]byte(inputs)))
	program, _, _ := strings.Cut(u.value("ExecStart"), " ")
	m.Write(processDir(name)+"/cmdline", strings.Trim(program, `"`)+"\x00")
	m.put("/run/systemd/units/invocation:"+name, Link(u.inputs))
	return true
}

// processDir takes the place of /proc/PID, because units have no processes.
func processDir(name string) string { return "/run/processes/" + name }

func (m *Machine) enabled(name string) bool { return len(m.links(name)) > 0 }

// links returns the links that enable a unit. They are absolute, so only a listing of their directories finds them.
func (m *Machine) links(name string) []string {
	return slices.DeleteFunc(m.glob(unitDir+"/*.wants/*"), func(link string) bool { return path.Base(link) != name })
}

func (m *Machine) enable(name string) bool {
	onDisk := unit{definition: m.definition(name)}
	for target := range strings.FieldsSeq(onDisk.value("WantedBy")) {
		m.put(unitDir+"/"+target+".wants/"+name, Link(m.unitFile(name)))
	}
	return onDisk.definition != ""
}

func (m *Machine) disable(name string) {
	for _, link := range m.links(name) {
		m.check(m.root.Remove("." + link))
	}
}

func (m *Machine) daemonReload() {
	for name, u := range m.units {
		u.definition = m.definition(name)
	}
}
