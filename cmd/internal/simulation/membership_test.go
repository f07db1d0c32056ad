package simulation

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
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
		versions[0], s.login, removed, etcd, hosts["cp"], hosts["w"]), 0o600))
}

// exits runs a command on the spec, and requires its exit code and the invariants.
func (s *site) exits(code int, command string) history.Result {
	s.t.Helper()
	r := s.Run(s.dir, append(strings.Fields(command), filepath.Join(s.dir, "cluster.yaml")), nil)
	broken := slices.DeleteFunc(s.Violations(), func(v history.Violation) bool { return v.Unless != nil && v.Unless.MatchString(r.Stderr) })
	if r.Code != code || len(broken) > 0 {
		s.t.Fatalf("%s: exit code %d, violations %v:\n%s", command, r.Code, broken, r.Stderr[max(len(r.Stderr)-1500, 0):])
	}
	return r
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

// TestMembershipChangesKeepTheQuorumAndTheData covers the layouts that generated histories lack.
func TestMembershipChangesKeepTheQuorumAndTheData(t *testing.T) {
	for name, layouts := range map[string][]string{
		"FivePlanes":   {"cp-1", "cp-1 cp-2 cp-3 cp-4 cp-5", "cp-2 cp-4 cp-5"},
		"OtherPlanes":  {"cp-1 cp-2 cp-3", "cp-2 cp-3 cp-4", "cp-5 cp-6 cp-7"},
		"EtcdHosts":    {"cp-1 etcd-1", "cp-1 cp-2 cp-3 etcd-1 etcd-2 etcd-3", "cp-1 etcd-3"},
		"EtcdMoves":    {"cp-1 cp-2 cp-3", "cp-1 cp-2 cp-3 etcd-1 etcd-2 etcd-3", "cp-1 cp-2 cp-3", "cp-1 etcd-1"},
		"AllHostsMove": {"cp-1", "cp-2 etcd-1", "cp-3"},
	} {
		t.Run(name, func(t *testing.T) {
			scenario(t, func(t *testing.T, s *site) {
				for i, layout := range layouts {
					s.layOut(layout + " w-1")
					s.exits(0, "up --yes")
					s.exits(0, "plan --detailed-exitcode")
					s.requireInstalledOnly(layout + " w-1")
					var status struct{ Members []struct{ Name string } }
					must(t, json.Unmarshal([]byte(s.exits(0, "etcd status -o json").Stdout), &status))
					secrets := s.api(strings.Fields(layout)[0]).CoreV1().Secrets("default")
					kept, err := secrets.List(t.Context(), metav1.ListOptions{})
					if must(t, err); len(kept.Items) != i || len(status.Members) != len(strings.Fields(layout[max(strings.Index(layout, "etcd"), 0):])) {
						t.Errorf("%s: %d of %d Secrets, members %v", layout, len(kept.Items), i, status.Members)
					}
					_, err = secrets.Create(t.Context(), &corev1.Secret{ObjectMeta: metav1.ObjectMeta{GenerateName: "kept"}}, metav1.CreateOptions{})
					must(t, err)
				}
			})
		})
	}
}

func TestSwapOfTheOnlyControlPlaneReadsTheOutgoingAPI(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.layOut("cp-1 w-1")
		s.exits(0, "up --yes")
		must(t, history.BindVolume(t.Context(), s.api("cp-1"), "cp-1"))
		s.layOut("cp-2 w-1")
		if r := s.exits(1, "plan"); !strings.Contains(r.Stdout+r.Stderr, "the data of PVC default/data exists only on this host") {
			t.Error(r)
		}
		must(t, s.api("cp-1").CoreV1().PersistentVolumes().Delete(t.Context(), "data", metav1.DeleteOptions{}))
		if r := s.exits(2, "plan --detailed-exitcode"); strings.Contains(r.Stdout+r.Stderr, "cannot check") {
			t.Error(r)
		}
		for _, command := range []string{"etcd backup", "status", "up --yes", "plan --detailed-exitcode"} {
			s.exits(0, command)
		}
		_, err := s.api("cp-2").CoreV1().PersistentVolumeClaims("default").Get(t.Context(), "data", metav1.GetOptions{})
		must(t, err)
	})
}
