package components

import (
	"cmp"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"

	"clusterctl/components/resource"
	"clusterctl/templates"
)

// Service is a systemd service of ours (systemd.service(5)).
type Service struct {
	Name         string // without suffix
	Description  string
	Type         string // notify where the program says READY=1, else exec
	After, Wants []string
	PartOf       string   // one unit; may be empty
	Companion    string   // see resource.Unit
	Environment  []string // NAME=value
	// EnvironmentFile is a file of such lines, with a - before it where it may be missing; empty: none.
	EnvironmentFile string
	Before          [][]string // commands run before the start, as argument vectors
	Args            []string   // argument vector; Args[0] is an absolute path
	StartTimeout    time.Duration
	StopTimeout     time.Duration
	KillMode        string // empty: control-group
	Delegate        bool
	Limits          bool // raise limits; only where the host may
	OOMScore        int
	User            string   // empty: root
	Reads           bool     // beside root: it reads all files
	Detached        bool     // takes long to start, and other work can continue meanwhile
	Tables          []string // see resource.Unit
	Dumps           bool     // core dumps of what it starts are people's; its own would hold keys
	Confined        bool     // needs no more of its host than its files and the network
	Hidden          []string // paths that the service cannot access
	Networks        bool     // sets up its host's network, and needs no more than that beside its files
	Web             bool     // asks for things outside of the cluster, through the host's web proxy where it has one

	mode fs.FileMode   // of the unit file; set by On
	wait time.Duration // see resource.Unit; set by On

	settings []string // further lines of the section Service; set by Isolated
}

// Resources gives the unit's file and the running unit. The unit's inputs are its own file and
// what is in reads: all that the process read at its start, but for what it reads again by itself.
func (s Service) Resources(host string, reads ...resource.Resource) ([]resource.Resource, error) {
	file, err := s.File(host)
	if err != nil {
		return nil, err
	}
	unit := resource.Unit{Host: host, Name: s.Name + ".service", Detached: s.Detached, Tables: s.Tables, Wait: s.wait, Companion: s.Companion}
	for _, r := range append([]resource.Resource{file}, reads...) {
		if f, ok := r.(resource.File); ok && f.Needs != "" {
			unit.Inputs = append(unit.Inputs, f.Needs)
			continue
		}
		digest := r.Digest()
		unit.Inputs = append(unit.Inputs, digest)
		switch r.Key().Kind {
		case resource.KindFile:
			sum, permissions, _ := strings.Cut(digest, " ")
			unit.Reads = append(unit.Reads, resource.Read{Path: r.Key().Name, SHA256: sum, Permissions: permissions})
		case resource.KindArtifact:
			unit.Reads = append(unit.Reads, resource.Read{Path: r.Key().Name})
		}
	}
	return []resource.Resource{file, unit}, nil
}

// File returns the unit file on a host.
func (s Service) File(host string) (resource.File, error) {
	text, err := s.Text()
	return resource.File{Host: host, Path: UnitDir + "/" + s.Name + ".service", Mode: cmp.Or(s.mode, 0o600), Content: text}, err
}

// Text is the unit file.
func (s Service) Text() ([]byte, error) {
	data := struct {
		Description, Type, ExecStart, KillMode, StartTimeout, StopTimeout, RestartSec string
		EnvironmentFile, PartOf                                                       string
		After, Wants, Environment, ExecStartPre, Hidden, Settings                     []string
		Delegate, Limits, Web, Confined, Networks, Dumps                              bool
		OOMScoreAdjust                                                                int
		User                                                                          string
		Reads                                                                         bool
	}{
		Description: EscapeUnit(s.Description), Type: s.Type, ExecStart: CommandLine(s.Args), After: s.After, Wants: s.Wants, PartOf: s.PartOf,
		KillMode: "control-group", StartTimeout: seconds(s.StartTimeout, defaultStartTimeout), StopTimeout: seconds(s.StopTimeout, defaultStopTimeout),
		EnvironmentFile: s.EnvironmentFile, RestartSec: "1s", Delegate: s.Delegate, Limits: s.Limits, Web: s.Web, Confined: s.Confined, Networks: s.Networks, Dumps: s.Dumps, OOMScoreAdjust: s.OOMScore, User: s.User, Reads: s.Reads, Hidden: s.Hidden, Settings: s.settings,
	}
	if s.KillMode != "" {
		data.KillMode = s.KillMode
	}
	for _, e := range s.Environment {
		data.Environment = append(data.Environment, quote(e, false))
	}
	for _, c := range s.Before {
		data.ExecStartPre = append(data.ExecStartPre, CommandLine(c))
	}
	text, err := templates.Render("service.tmpl", data)
	if err != nil {
		return nil, fmt.Errorf("unit %s: %w", s.Name, err)
	}
	return text, nil
}

func seconds(d, otherwise time.Duration) string {
	if d == 0 {
		d = otherwise
	}
	return fmt.Sprintf("%ds", int(d.Seconds()))
}

// CommandLine writes an argument vector so that systemd starts exactly these arguments, one a
// line (systemd.service(5), "Command lines").
func CommandLine(args []string) string {
	quoted := make([]string, len(args))
	for i, a := range args {
		quoted[i] = quote(a, true)
	}
	return strings.Join(quoted, " \\\n  ")
}

// EscapeUnit keeps systemd from expanding % specifiers in a plain value (systemd.unit(5)).
func EscapeUnit(s string) string { return strings.ReplaceAll(s, "%", "%%") }

// quote escapes one word of a unit file: % always, $ where systemd would substitute variables.
func quote(word string, command bool) string {
	var b strings.Builder
	plain := word != ""
	for _, r := range word {
		switch {
		case r == '"' || r == '\\':
			b.WriteRune('\\')
			b.WriteRune(r)
			plain = false
		case r == '\n':
			b.WriteString(`\n`)
			plain = false
		case r == '\r': // ends a line for systemd, as a newline does
			b.WriteString(`\r`)
			plain = false
		case r == '\t':
			b.WriteString(`\t`)
			plain = false
		case r == '%':
			b.WriteString("%%")
		case r == '$' && command:
			b.WriteString("$$")
		default:
			if r == ' ' || r == '\'' || r == ';' || r == '#' {
				plain = false
			}
			b.WriteRune(r)
		}
	}
	if plain {
		return b.String()
	}
	return `"` + b.String() + `"`
}

// Flags turns own and extra into --name=value arguments, sorted by name; extra never repeats a
// name of own but one that is a mere default, which it replaces: the spec refuses the others.
func Flags(own, extra map[string]string) []string {
	all := maps.Clone(own)
	maps.Copy(all, extra)
	var out []string
	for _, name := range slices.Sorted(maps.Keys(all)) {
		out = append(out, "--"+name+"="+all[name])
	}
	return out
}

// Timer is a command that systemd runs from time to time.
type Timer struct {
	Name        string // of timer and service, without suffix
	Description string
	Command     string // as in ExecStart; further settings of the service may follow, a line each
	After       string // unit; empty: none
	Wants       string // units that start with the timer; empty: none
	When        string // lines of systemd.timer(5)
	// Interval is the usual time between two runs. If it is set, each run publishes its result and the host's reports in MetricsDir.
	Interval time.Duration

	mode        fs.FileMode // of the unit files; set by On
	environment []string    // NAME=value; set by On
}

// Resources gives service, timer and the unit that runs it; it begins anew when something of reads has changed.
func (t Timer) Resources(host string, reads ...resource.Resource) []resource.Resource {
	about := "[Unit]\nDescription=" + t.Description + "\n"
	after := ""
	if t.After != "" {
		after = "After=" + t.After + "\n"
	}
	file := func(suffix, text string) resource.File {
		return resource.File{Host: host, Path: UnitDir + "/" + t.Name + suffix, Mode: cmp.Or(t.mode, 0o600), Content: []byte(about + text)}
	}
	environment := ""
	for _, e := range t.environment {
		environment += "Environment=" + quote(e, false) + "\n"
	}
	service := file(".service", after+"\n[Service]\nType=oneshot\nLimitCORE=0\n"+environment+"ExecStart="+t.Command+"\n"+t.publishMetrics())
	wants := ""
	if t.Wants != "" {
		wants = "Wants=" + t.Wants + "\n"
	}
	timer := file(".timer", wants+"\n[Timer]\n"+t.When+"\n\n[Install]\nWantedBy=timers.target\n")
	unit := resource.Unit{Host: host, Name: t.Name + ".timer", Reads: []resource.Read{{Path: timer.Path, SHA256: resource.Sum(timer.Content)}}}
	for _, r := range append([]resource.Resource{timer, service}, reads...) {
		unit.Inputs = append(unit.Inputs, r.Digest())
	}
	return []resource.Resource{service, timer, unit}
}
