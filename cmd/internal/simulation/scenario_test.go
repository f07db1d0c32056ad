package simulation

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"k8s.io/client-go/kubernetes"

	"clusterctl/components"
	"clusterctl/e2e/history"
	"clusterctl/provision/host"
)

// layOut writes a spec with these hosts, whose names begin with their roles. It allows the removal of all others.
func (s *site) layOut(layout string) {
	hosts, etcd, removed := map[string]string{}, "", ""
	for name := range strings.FieldsSeq(layout) {
		if !s.addresses[name].IsValid() {
			s.addresses[name] = s.Add(name)
		}
		role, _, _ := strings.Cut(name, "-")
		hosts[role] += fmt.Sprintf("{name: %s, address: %s}, ", name, s.Address(name))
	}
	for name := range s.addresses {
		if !strings.Contains(layout, name) {
			removed += name + ", "
		}
	}
	if hosts["etcd"] != "" {
		etcd = "etcd: {hosts: [" + hosts["etcd"] + "]},"
	}
	must(s.t, os.WriteFile(filepath.Join(s.dir, "cluster.yaml"), fmt.Appendf(nil, `{apiVersion: clusterctl/v1alpha1, kind: Cluster, metadata: {name: sim},
 spec: {kubernetes: {version: %s}, provider: {ssh: {%s}}, addons: {metrics: none}, allowRemove: [%s], %s controlPlane: {hosts: [%s]}, workers: [{name: default, hosts: [%s]}]}}`,
		s.version, s.login, removed, etcd+s.more, hosts["cp"], hosts["w"]), 0o600))
}

// run runs a command and requires the invariants. The spec's path replaces the word SPEC, or comes last.
func (s *site) run(command string, during *history.Interruption) history.Result {
	s.t.Helper()
	before, after, _ := strings.Cut(command, "SPEC")
	r := s.Run(s.dir, slices.Concat(strings.Fields(before), []string{filepath.Join(s.dir, "cluster.yaml")}, strings.Fields(after)), during)
	broken := slices.DeleteFunc(s.Violations(), func(v history.Violation) bool { return v.Unless != nil && v.Unless.MatchString(r.Stderr) })
	if len(broken) > 0 {
		s.t.Fatalf("%s: violations %v:\n%s", command, broken, tail(r))
	}
	return r
}

func tail(r history.Result) string {
	text := r.Stdout + r.Stderr
	return text[max(len(text)-1500, 0):]
}

// exits runs a command, and requires its exit code and parts of its output.
func (s *site) exits(code int, command string, says ...string) history.Result {
	s.t.Helper()
	r := s.run(command, nil)
	// The CLI prints the clauses of its advice on separate lines.
	flat := func(text string) string {
		return strings.Join(strings.Fields(strings.NewReplacer(s.dir+"/", "", ";", "").Replace(text)), " ")
	}
	if r.Code != code || slices.ContainsFunc(says, func(want string) bool { return !strings.Contains(flat(r.Stdout+r.Stderr), flat(want)) }) {
		s.t.Fatalf("%s: exit code %d, want %d and %q:\n%s", command, r.Code, code, says, tail(r))
	}
	return r
}

// reach requires that up reaches a layout.
func (s *site) reach(layout string) {
	s.t.Helper()
	s.layOut(layout)
	s.exits(0, "up --yes")
	s.exits(0, "plan --detailed-exitcode")
}

// record collects the changes that match a pattern from now on, each as "HOST: CHANGE".
func (s *site) record(pattern string) *[]string {
	changes, relevant := new([]string), regexp.MustCompile(pattern)
	var mu sync.Mutex
	s.watch = func(change string) {
		mu.Lock()
		defer mu.Unlock()
		if relevant.MatchString(change) {
			*changes = append(*changes, change)
		}
	}
	return changes
}

// requireMembers requires that etcd has exactly these members, all of them healthy voters.
func (s *site) requireMembers(want string) {
	s.t.Helper()
	var status struct{ Members []struct{ Name, Role string } }
	must(s.t, json.Unmarshal([]byte(s.exits(0, "etcd status -o json").Stdout), &status))
	var voters []string
	for _, m := range status.Members {
		if m.Role == "leader" || m.Role == "follower" {
			voters = append(voters, m.Name)
		}
	}
	if slices.Sort(voters); strings.Join(voters, " ") != want || len(voters) != len(status.Members) {
		s.t.Errorf("members %v, want %s", status.Members, want)
	}
}

func (s *site) api(plane string) kubernetes.Interface {
	api, _, err := history.Client(s.t.Context(), s.Console(plane))
	must(s.t, err)
	return api
}

func (s *site) requireInstalledOnly(layout string) {
	for name := range s.addresses {
		identity, err := s.Console(name).Run(s.t.Context(), host.Cmd{Args: []string{"cat", components.IdentityPath}})
		if must(s.t, err); len(identity.Stdout) > 0 != strings.Contains(layout, name) {
			s.t.Errorf("%s: %s has the identity %q", layout, name, identity.Stdout)
		}
	}
}

// edit replaces the first occurrence of a text in the spec.
func (s *site) edit(old, replacement string) {
	path := filepath.Join(s.dir, "cluster.yaml")
	text, err := os.ReadFile(path)
	if must(s.t, err); !strings.Contains(string(text), old) {
		s.t.Fatalf("the spec lacks %q", old)
	}
	must(s.t, os.WriteFile(path, []byte(strings.Replace(string(text), old, replacement, 1)), 0o600))
}

func requireUnsaid(t *testing.T, r history.Result, text string) {
	t.Helper()
	if said := strings.Join(strings.Fields(r.Stdout+r.Stderr), " "); strings.Contains(said, text) {
		t.Errorf("the output has %q:\n%s", text, r.Stdout+r.Stderr)
	}
}
