package sandbox

import (
	"strings"

	"github.com/spf13/pflag"
)

// systemctl simulates a command. The test fails for a verb or flag that it does not know.
func (m *Machine) systemctl(verb string, args []string) (output string, code int) {
	flags := pflag.NewFlagSet("systemctl", pflag.ContinueOnError)
	properties := flags.StringSlice("property", nil, "")
	valueOnly, quiet := flags.Bool("value", false, ""), flags.Bool("quiet", false, "")
	noBlock, noReload := flags.Bool("no-block", false, ""), flags.Bool("no-reload", false, "")
	m.check(flags.Parse(args))
	var blocks []string
	for _, name := range flags.Args() {
		switch verb {
		case "show":
			blocks = append(blocks, m.show(name, *properties, *valueOnly))
		case "is-active", "is-failed":
			if !*quiet {
				blocks = append(blocks, m.unit(name).state+"\n")
			}
			if verb != "is-"+m.unit(name).state {
				code = 3
			}
		default:
			if !m.changeUnit(verb, name) && (!*noBlock || m.unit(name).definition == "") {
				code = 1
			}
		}
	}
	switch verb {
	case "daemon-reload", "enable", "reenable", "disable":
		if !*noReload {
			m.daemonReload()
		}
	case "reboot":
		m.jobs = append(m.jobs, m.boot)
	case "is-system-running":
		return "running\n", 0 // A reboot ends before the next command starts.
	default:
		if flags.NArg() == 0 {
			m.t.Errorf("the sandbox does not simulate systemctl %s without a unit", verb)
		}
	}
	return strings.Join(blocks, "\n"), code
}

func (m *Machine) changeUnit(verb, name string) bool {
	switch u := m.unit(name); verb {
	case "start":
		return u.state == "active" || m.start(name)
	case "restart":
		return m.start(name)
	case "try-restart":
		return u.state != "active" || m.start(name)
	case "stop":
		if u.state != "active" {
			return u.definition != ""
		}
		u.state = "inactive"
	case "reset-failed":
		if u.state == "failed" {
			u.state = "inactive"
		}
	case "enable", "reenable":
		return m.enable(name)
	case "disable":
		m.disable(name)
	default:
		m.t.Errorf("the sandbox does not simulate systemctl %s", verb)
	}
	return true
}

func (m *Machine) show(name string, properties []string, valueOnly bool) string {
	u, onDisk := m.unit(name), m.definition(name)
	values := map[string]string{"Id": name, "ActiveState": u.state, "LoadState": "loaded", "MainPID": "0", "NRestarts": "0", "NeedDaemonReload": "no"}
	if u.definition == "" {
		values["LoadState"] = "not-found"
	}
	if u.definition != onDisk {
		values["NeedDaemonReload"] = "yes"
	}
	if u.state == "active" {
		values["MainPID"] = ".." + processDir(name) // The probe reads /proc/PID/cmdline.
	}
	switch {
	case onDisk == "":
	case m.enabled(name):
		values["UnitFileState"] = "enabled"
	case strings.Contains(onDisk, "WantedBy="):
		values["UnitFileState"] = "disabled"
	default:
		values["UnitFileState"] = "static"
	}
	var out strings.Builder
	for _, key := range properties {
		if !valueOnly {
			out.WriteString(key + "=")
		}
		out.WriteString(values[key] + "\n")
	}
	return out.String()
}
