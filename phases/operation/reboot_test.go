package operation

import (
	"testing"

	"clusterctl/phases/reboot"
)

func TestRebootRefusesHostsThatAreNotMembers(t *testing.T) {
	o, _, _ := living(t)
	show := func(reboot.Plan) error { return nil }
	requireErrorText(t, o.PlanReboot(t.Context(), reboot.Request{Hosts: []string{"other"}}, show), `unknown host "other"`)
	o.Spec.Spec.Workers[0].Hosts[0].Name = "other"
	requireErrorText(t, o.PlanReboot(t.Context(), reboot.Request{}, show), "; apply the spec before rebooting: clusterctl up "+o.Spec.Path)
}
