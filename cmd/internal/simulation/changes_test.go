package simulation

import (
	"strings"
	"testing"

	"clusterctl/e2e/history"
)

func TestDoctorShowsWhatChangedOnAHostWithASymptom(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1 w-2")
		report := s.diagnose(history.Partition, []string{"w-2"}, history.Diagnosis{Names: []string{"w-2"}})
		for _, want := range []string{"warning [changes] on w-2\n", "firewall inet partition input: policy drop is present (was absent, healthy hosts: absent)"} {
			if !strings.Contains(report, want) {
				t.Errorf("the report lacks %q", want)
			}
		}
	})
}
