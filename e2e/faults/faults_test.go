package faults

import "testing"

var scenarios = []struct {
	name   string
	build  func(*testing.T) scenario
	stride int // of the sample
}{
	{"HostSettingsAdded", hostSettingsAdded, 45},
	{"HostSettingsRemoved", hostSettingsRemoved, 45},
	{"HostSettingWithReboot", hostSettingWithReboot, 15},
	{"HostSettingRollback", hostSettingRollback, 17},
	{"ComponentRollback", componentRollback, 10},
	{"MemberReplacement", memberReplacement, 3},
	{"AdoptionResumed", adoptionResumed, 90},
	{"AdoptionAbandoned", adoptionAbandoned, 90},
	{"AdoptionRollback", adoptionRollback, 90},
	{"AdoptionFinalized", adoptionFinalized, 90},
}

func TestFaultsAtSampledOperations(t *testing.T) {
	for _, s := range scenarios {
		t.Run(s.name, func(t *testing.T) {
			s.build(t).injectFaults(t, s.stride, func(operation int) bool { return operation%s.stride == 0 })
		})
	}
}
