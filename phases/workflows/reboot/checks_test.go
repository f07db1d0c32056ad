package reboot

import (
	"testing"

	"clusterctl/phases/model/observe"
	"clusterctl/phases/report/finding"
)

func TestRebootRefusalDescribesTheMachine(t *testing.T) {
	for why, f := range map[string]finding.Finding{
		"belongs to another cluster":                         wrongMachine("w1", "192.0.2.22", observe.Other, ""),
		"identifies itself as w2":                            wrongMachine("w1", "192.0.2.22", observe.Ours, "w2"),
		"does not identify itself as a host of this cluster": wrongMachine("w1", "192.0.2.22", observe.Nobody, ""),
	} {
		if f.Message != "cannot reboot this host, because the machine at 192.0.2.22 "+why ||
			f.Remedy.String() != "check whether the address was reassigned or the machine was reinstalled" {
			t.Errorf("%s: finding %v", why, f)
		}
	}
}
