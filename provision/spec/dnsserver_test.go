package spec_test

import (
	"strings"
	"testing"
)

func TestDNSServerNoneRefusesCoreDNSSettings(t *testing.T) {
	for _, lines := range []string{
		"  addons: {dns: {server: none}}\n  network: {upstreamDNS: [192.0.2.53]}\n",
		"  addons: {dns: {server: none, zones: {corp.example: [192.0.2.53]}}}\n",
	} {
		if got := problemsOf(t, local(lines)); len(got) != 1 || !strings.Contains(got[0], "spec.addons.dns.server is none; remove one of them") {
			t.Errorf("problems %q", got)
		}
	}
}
