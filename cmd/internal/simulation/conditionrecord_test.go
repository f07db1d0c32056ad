package simulation

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/e2e/golden"
	"clusterctl/e2e/history"
	"clusterctl/provision/host"
)

// stopEtcd is a fault that only this test inflicts.
const stopEtcd history.Fault = "stop-etcd"

var (
	suggestedCommand = regexp.MustCompile(`clusterctl ([a-z]+(?: [a-z]+)?) \S*cluster\.yaml`)
	backupName       = regexp.MustCompile(`--from \S+\.db\S*`)
)

// TestCommandsInEachCondition compares the exit codes, the changed hosts and the advice of the commands with a record.
// The commands of a case run in order on one cluster, so those that can repair it come last.
func TestCommandsInEachCondition(t *testing.T) {
	const stacked, five, dedicated = three + " w-1 w-2", three + " cp-4 cp-5 w-1 w-2", "cp-1 etcd-1 etcd-2 etcd-3 w-1 w-2"
	for _, c := range []struct{ layout, faults string }{
		{stacked, "power-on:w-1"},
		{stacked, "power-off:w-1"},
		{stacked, "lose-login:w-1"},
		{stacked, "partition:w-1"},
		{stacked, "power-off:cp-3"},
		{stacked, "lose-login:cp-3"},
		{stacked, "partition:cp-3"},
		{stacked, "lose-disk:cp-3"},
		{stacked, "stop-etcd:cp-3"},
		{stacked, "power-off:cp-3 power-off:cp-2"},
		{stacked, "lose-login:cp-3 lose-login:cp-2"},
		{stacked, "lose-disk:cp-3 lose-disk:cp-2"},
		{stacked, "stop-etcd:cp-3 stop-etcd:cp-2"},
		{stacked, "power-off:cp-3 stop-etcd:cp-2"},
		{stacked, "power-off:cp-3 lose-disk:cp-2"},
		{stacked, "power-off:cp-3 lose-login:cp-2"},
		{stacked, "power-off:cp-3 power-off:cp-2 power-off:cp-1"},
		{stacked, "power-off:cp-3 power-off:cp-2 power-off:cp-1 power-off:w-1 power-off:w-2"},
		{five, "power-off:cp-3 lose-disk:cp-4 lose-disk:cp-5"},
		{dedicated, "power-off:etcd-3"},
		{dedicated, "partition:etcd-3"},
		{dedicated, "power-off:etcd-3 power-off:etcd-2"},
		{"cp-1 w-1 w-2", "power-off:cp-1"},
		{"cp-1 w-1 w-2", "stop-etcd:cp-1"},
		{"cp-1 w-1 w-2", "lose-disk:cp-1"},
	} {
		name := strings.NewReplacer(" ", "_", ":", "_").Replace(c.faults)
		t.Run(name, func(t *testing.T) {
			scenario(t, func(t *testing.T, s *site) {
				s.reach(c.layout)
				s.exits(0, "etcd backup")
				faulty := s.inflictAll(c.faults)
				record := "hosts: " + c.layout + "\nfaults: " + c.faults + "\n"
				for _, command := range []string{
					"plan --detailed-exitcode", "status", "doctor -o json", "etcd status", "certs check", "etcd backup",
					"certs rotate --yes", "reboot SPEC w-2 --yes", "replace --unhealthy --yes", "certs rotate --encryption-key --yes",
					"certs revoke --leaked kubeconfig --yes", "up --yes", "replace SPEC " + faulty + " --yes", "etcd restore --from latest --yes",
				} {
					if command == "up --yes" {
						s.edit("kubernetes: {", "kubernetes: {kubeletConfig: {maxPods: 90}, ")
					}
					record += s.outcome(command)
					s.removeSnapshotsAfterUp() // The restore would ask which snapshot to take.
				}
				golden.Check(t, "testdata/conditions/"+name+".txt", record)
			})
		})
	}
}

// inflictAll inflicts faults of the form FAULT:HOST, and returns the first host.
func (s *site) inflictAll(faults string) string {
	var names []string
	for text := range strings.FieldsSeq(faults) {
		fault, name, _ := strings.Cut(text, ":")
		if names = append(names, name); history.Fault(fault) != stopEtcd {
			s.Inflict(history.Fault(fault), name)
			continue
		}
		_, err := s.Console(name).Run(s.t.Context(), host.Cmd{Args: []string{"systemctl", "stop", "etcd.service"}})
		must(s.t, err)
	}
	s.Pass(2 * time.Minute)
	return names[0]
}

// outcome runs a command and describes its result.
func (s *site) outcome(command string) string {
	changes := s.record(`: (write|.*restart|.*reboot)`)
	r := s.run(command, nil)
	var changed, suggested []string
	for _, change := range *changes {
		name, _, _ := strings.Cut(change, ":")
		changed = append(changed, name)
	}
	out := fmt.Sprintf("\n%s: exit code %d\n", strings.ReplaceAll(command, "SPEC ", ""), r.Code) + listLine("changes", changed)
	var report struct {
		NextSteps []struct{ Action, Command string }
	}
	if json.Unmarshal([]byte(r.Stdout), &report) == nil {
		for _, step := range report.NextSteps {
			out += strings.TrimSuffix(fmt.Sprintf("  step: %s: %s", step.Action, step.Command), ": ") + "\n"
		}
		return backupName.ReplaceAllString(strings.ReplaceAll(out, s.dir+"/", ""), "--from FILE")
	}
	for _, match := range suggestedCommand.FindAllStringSubmatch(r.Stdout+r.Stderr, -1) {
		suggested = append(suggested, match[1])
	}
	return out + listLine("suggests", suggested)
}

func listLine(label string, items []string) string {
	if len(items) == 0 {
		return ""
	}
	return "  " + label + ": " + strings.Join(slices.Compact(slices.Sorted(slices.Values(items))), ", ") + "\n"
}
