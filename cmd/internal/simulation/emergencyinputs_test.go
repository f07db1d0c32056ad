package simulation

import (
	"os"
	"path/filepath"
	"reflect"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const restoreLatest = "etcd restore --from latest --yes"

func (s *site) requireSettings(want string) {
	s.t.Helper()
	settings, err := s.api("cp-1").CoreV1().ConfigMaps("default").Get(s.t.Context(), "settings", metav1.GetOptions{})
	if must(s.t, err); settings.Data["value"] != want {
		s.t.Errorf("the add-on has the value %q, want %q", settings.Data["value"], want)
	}
}

func TestEmergenciesLeaveAddonsPending(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1")
		s.addSettings("value: first")
		s.exits(0, "up --yes")
		s.addSettings("value: second")
		s.exits(0, revokeKubeconfig)
		s.requireSettings("first")

		s.addSettings("value: {unclosed")
		s.exits(3, "plan")
		s.exits(0, "etcd backup")
		for _, command := range []string{restoreLatest, revokeKubeconfig, "certs recover --yes"} {
			s.exits(0, command)
			s.requireSettings("first")
		}

		s.addSettings("value: second")
		s.exits(0, "etcd backup")
		s.exits(0, restoreLatest)
		s.requireSettings("second")
		s.exits(0, "plan --detailed-exitcode")
	})
}

func TestEmergenciesNeedNoBundle(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1")
		before, _, err := s.state().Identity()
		must(t, err)
		must(t, os.RemoveAll(filepath.Join(filepath.Dir(s.dir), "bundles")))
		for _, command := range []string{revokeKubeconfig, "certs recover --yes", "etcd backup", restoreLatest} {
			s.exits(0, command)
		}
		after, _, err := s.state().Identity()
		if must(t, err); !reflect.DeepEqual(after.Bundles, before.Bundles) {
			t.Errorf("the state records the bundles %v, want %v", after.Bundles, before.Bundles)
		}

		s.edit(versions[0], versions[1])
		s.exits(0, revokeKubeconfig)

		s.layOut("cp-1 w-1 w-2") // The new worker needs binaries.
		changes := s.record(`.`)
		if r := s.run(restoreLatest, nil); r.Code != 1 || len(*changes) > 0 {
			t.Errorf("exit code %d after the changes %q:\n%s", r.Code, *changes, tail(r))
		}
	})
}
