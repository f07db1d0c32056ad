package check

import (
	"context"
	_ "embed"
	"encoding/base64"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"clusterctl/components"
	"clusterctl/components/hostconfig"
	"clusterctl/components/resource"
	"clusterctl/components/resource/diff"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

//go:embed hostsettings.sh
var hostSettingsScript string

// hostSettings checks the host settings that the plan changes.
func hostSettings(ctx context.Context, in Input) ([]finding.Finding, error) {
	steps := map[string][]plan.Step{}
	for s := range engine.Each(in.Planned) {
		if _, removes := s.Want.(resource.Ending); !removes && resource.SettingOf(s.Want) != nil {
			steps[s.Key.Host] = append(steps[s.Key.Host], s)
		}
	}
	hosts := slices.DeleteFunc(slices.Clone(in.Cluster.Inventory.Hosts), func(h inventory.Host) bool { return len(steps[h.Name]) == 0 })
	found := make([][]finding.Finding, len(hosts))
	err := fanout.Each(ctx, in.Parallel, hosts, func(i int, h inventory.Host) error {
		s := settingsOf{model: in.Cluster, host: h, steps: steps[h.Name], files: hostconfig.Of(in.Cluster.Node(h)).Files()}
		report, reachable := in.Observed.Reports[h.Name]
		refused, err := s.ownedPaths(report.Recorded)
		if found[i] = refused; err != nil || !reachable {
			return err
		}
		handle, err := in.Hosts.Get(h.Name)
		if err != nil {
			return err
		}
		said, err := handle.Run(ctx, host.Cmd{Args: []string{"sh", "-c", hostSettingsScript, "check-settings"}, Stdin: strings.NewReader(s.request()), Root: true})
		if err != nil {
			return host.At(h.Name, fmt.Errorf("cannot validate the host settings: %w", err))
		}
		found[i] = slices.Concat(refused, s.kernel(report), s.problems(string(said.Stdout)))
		return nil
	})
	if err != nil {
		return nil, err
	}
	mounts, err := hiddenData(ctx, in)
	return slices.Concat(slices.Concat(found...), mounts, unconfirmedChanges(in)), err
}

// settingsOf is the planned changes of one host's settings.
type settingsOf struct {
	model *cluster.Model
	host  inventory.Host
	steps []plan.Step
	files []resource.File // all of the settings, also the unchanged ones
}

func (s settingsOf) failure(r resource.Resource, format string, args ...any) finding.Finding {
	return finding.Finding{
		Host: s.host.Name, Check: "host-settings", Severity: finding.SeverityError,
		Message: resource.SettingOf(r).Field + ": " + fmt.Sprintf(format, args...),
	}
}

// missing is a failure, or a warning if an earlier step of one of the given kinds may supply what is missing.
func (s settingsOf) missing(r resource.Resource, message string, suppliers ...resource.Kind) finding.Finding {
	f := s.failure(r, "%s", message)
	for _, step := range s.steps {
		if slices.Contains(suppliers, step.Key.Kind) {
			f.Severity, f.Message = finding.SeverityWarning, fmt.Sprintf("%s; the run fails unless a new %s provides it", f.Message, step.Key.Kind)
			break
		}
	}
	return f
}

// ownedPaths refuses the files that clusterctl itself writes on the host, now or under an earlier spec.
func (s settingsOf) ownedPaths(recorded []string) ([]finding.Finding, error) {
	record, err := s.model.Record(s.host)
	var out []finding.Finding
	for _, f := range s.files {
		if slices.Contains(record.Paths, f.Path) || slices.Contains(recorded, f.Path) {
			out = append(out, finding.Refusal(s.host.Name, f.Setting.Field+": clusterctl manages "+f.Path, nil))
		}
	}
	return out, err
}

// namespacedSysctl matches the sysctls that a container does not share with its machine.
var namespacedSysctl = regexp.MustCompile(`^(net\.|fs\.mqueue\.|user\.|kernel\.(shm|msg|sem$|domainname$))`)

func (s settingsOf) kernel(report observe.Report) []finding.Finding {
	var out []finding.Finding
	for _, step := range s.steps {
		switch name, kind := step.Key.Name, step.Key.Kind; {
		case kind == resource.KindModule && report.Blocked[name].File != "" && report.Modules[name] == observe.ModuleAbsent:
			out = append(out, s.failure(step.Want, "the kernel module %s is blocked by line %d of %s", name, report.Blocked[name].Line, report.Blocked[name].File))
		case kind == resource.KindModule && report.Modules[name] == observe.ModuleAbsent:
			out = append(out, s.missing(step.Want, "the kernel has no module "+name, resource.KindPackage))
		case kind == resource.KindSysctl && !step.Have.Exists:
			f := s.missing(step.Want, "the kernel has no sysctl "+name, resource.KindModule)
			f.Remedy = remedy.Do("correct the name").Then("if only some hosts have this sysctl, set it in a file in /etc/sysctl.d, with \"-\" before its name")
			out = append(out, f)
		case kind == resource.KindSysctl && report.Container != "" && !namespacedSysctl.MatchString(name):
			out = append(out, s.failure(step.Want, "the host is a container, so %s would also change on the machine that runs it", name))
		}
	}
	return out
}

// unitOf returns the unit that a step starts or whose file it writes, or "".
func unitOf(step plan.Step) string {
	if step.Key.Kind == resource.KindUnit {
		return step.Key.Name
	}
	file, ok := strings.CutPrefix(step.Key.Name, components.UnitDir+"/")
	if !ok || path.Base(file) == hostconfig.OrderDropIn {
		return ""
	}
	unit, _, _ := strings.Cut(file, ".d/")
	return unit
}

var numericID = regexp.MustCompile(`^\d+$`)

// request returns the input of hostsettings.sh. It contains only the files that systemd and containerd read.
func (s settingsOf) request() string {
	var lines []string
	add := func(fields ...string) {
		if line := strings.Join(fields, "\t") + "\n"; !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	for _, f := range s.files {
		if strings.HasPrefix(f.Path, components.UnitDir+"/") || path.Dir(f.Path) == hostconfig.ContainerdDir {
			add("stage", f.Path, base64.StdEncoding.EncodeToString(f.Content))
		}
	}
	for _, step := range s.steps {
		if unit := unitOf(step); unit != "" {
			add("unit", unit)
		}
		switch r := step.Want.(type) {
		case resource.Package:
			add("manager", "-")
		case resource.File:
			add("file", r.Path)
			if path.Dir(r.Path) == hostconfig.ContainerdDir {
				add("containerd", r.Path, components.Install("containerd", s.model.Release.Version("containerd"), "containerd"))
			}
			if user, group, ok := strings.Cut(r.Owner, ":"); ok {
				for _, id := range [][2]string{{"user", user}, {"group", group}} {
					if !numericID.MatchString(id[1]) {
						add(id[0], id[1])
					}
				}
			}
		}
	}
	return strings.Join(lines, "")
}

// problems reads the output of hostsettings.sh.
func (s settingsOf) problems(output string) []finding.Finding {
	var out []finding.Finding
	for line := range strings.Lines(output) {
		fields := strings.SplitN(strings.TrimSuffix(line, "\n"), "\t", 3)
		if len(fields) < 3 {
			continue
		}
		for _, step := range s.steps {
			if f, ok := s.problem(step, fields[0], fields[1], fields[2]); ok {
				if !slices.ContainsFunc(out, f.Equal) {
					out = append(out, f)
				}
				break
			}
		}
	}
	return out
}

// problem returns the finding for a line of the output, if the line is about this step.
func (s settingsOf) problem(step plan.Step, kind, name, said string) (finding.Finding, bool) {
	file, _ := step.Want.(resource.File)
	user, group, _ := strings.Cut(file.Owner, ":")
	switch {
	case kind == "manager" && step.Key.Kind == resource.KindPackage:
		return s.failure(step.Want, "the host has neither apt-get nor dnf"), true
	case kind == "file" && file.Path == name:
		return s.failure(file, "%s exists on the host and is not a regular file", name), true
	case kind == "user" && user == name, kind == "group" && group == name:
		return s.missing(file, "the host has no "+kind+" "+name, resource.KindPackage), true
	case kind == "containerd" && file.Path == name && file.Secret:
		return s.failure(file, "containerd rejects the drop-in (the details are hidden because the entry is secret)"), true
	case kind == "containerd" && file.Path == name:
		return s.failure(file, "containerd rejects the drop-in: %s", said), true
	case kind == "unit" && unitOf(step) == name:
		return s.unitProblem(step, name, said)
	}
	return finding.Finding{}, false
}

var (
	// rejectedLine matches the messages of systemd for a setting that has no effect. Deprecation notices do not count.
	rejectedLine   = regexp.MustCompile(`(?i)\b(ignoring|ignored|refusing|failed|invalid|missing|unknown|bad|neither)\b`)
	missingCommand = regexp.MustCompile(`Command (.+) is not executable`)
)

// unitProblem reads a line of systemd-analyze verify, which also reports on the units that the host already has.
func (s settingsOf) unitProblem(step plan.Step, unit, said string) (finding.Finding, bool) {
	for _, f := range s.files {
		if strings.HasPrefix(said, f.Path+":") {
			return s.rejectedLine(f, said), rejectedLine.MatchString(said) && !strings.Contains(said, "obsolete")
		}
	}
	defined := slices.ContainsFunc(s.files, func(f resource.File) bool { return strings.HasPrefix(f.Path, components.UnitDir+"/"+unit) })
	command := missingCommand.FindStringSubmatch(said)
	switch {
	case spec.IsClusterUnit(unit):
	case strings.Contains(said, "Unit "+unit+" not found"):
		return s.missing(step.Want, "the host has no unit "+unit, resource.KindPackage), !s.installsPackages()
	case strings.Contains(said, "Unit "+unit+" is masked"):
		return s.failure(step.Want, "the unit %s is masked on the host", unit), true
	case !defined || !strings.HasPrefix(said, unit+": "):
	case command != nil:
		supplied := slices.ContainsFunc(s.files, func(f resource.File) bool {
			return (f.Path == command[1] || path.Base(f.Path) == command[1]) && f.Mode&0o111 != 0
		})
		shown := command[1]
		if slices.ContainsFunc(s.files, func(f resource.File) bool {
			return f.Secret && strings.HasPrefix(f.Path, components.UnitDir+"/") && strings.Contains(string(f.Content), shown)
		}) {
			shown = diff.Hidden
		}
		return s.missing(step.Want, "the command "+shown+" of "+unit+" is missing or not executable", resource.KindPackage), !supplied
	case strings.Contains(said, "Refusing"):
		return s.failure(step.Want, "systemd rejects %s", said), true
	}
	return finding.Finding{}, false
}

func (s settingsOf) installsPackages() bool {
	return slices.ContainsFunc(s.steps, func(step plan.Step) bool { return step.Key.Kind == resource.KindPackage })
}
