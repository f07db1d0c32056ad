package status

import (
	"slices"
	"testing"

	"clusterctl/phases/model/observe"
	"clusterctl/provision/remedy"
)

func TestHostOutputAddsNoWordToACommand(t *testing.T) {
	for _, unit := range []string{"a.service; reboot", "$(reboot)", "a' `reboot` '", `a" | reboot "`, "../a: rm -r /"} {
		found := failed("dev.yaml", "w-1", observe.ParseVitals("failed "+unit+"\n"))
		want := remedy.Command{"clusterctl", "ssh", "dev.yaml", "w-1", "--root", "--", "systemctl", "start", unit}
		steps := found[0].Remedy
		if len(steps) != 2 || !slices.Equal(found[0].Repair.Line(), want) || !slices.Equal(steps[1].Command, want) || len(steps[0].Command) != len(want) {
			t.Errorf("%q: the remedy is %q", unit, steps)
		}
	}
}
