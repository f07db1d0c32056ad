package spec_test

import (
	"fmt"
	"strings"
	"testing"

	"clusterctl/provision/spec"
)

func TestDNSAddressAndNameServers(t *testing.T) {
	for fields, want := range map[string]string{
		"address: 10.96.0.3, nameServers: [169.254.25.10]": "<nil>",
		"address: dns":                                          "must be an IP address",
		"address: 192.0.2.1":                                    "not a usable address",
		"address: 10.96.0.0":                                    "not a usable address",
		"address: 10.96.0.1":                                    "default/kubernetes",
		"nameServers: ['10.96.0.3:53']":                         "without a port",
		"nameServers: [127.0.0.53]":                             "pods cannot reach",
		"nameServers: [10.0.0.1, 10.0.0.1]":                     "listed twice",
		"nameServers: [10.0.0.1, 10.0.0.2, 10.0.0.3, 10.0.0.4]": "at most 3",
		"nameServers: [10.0.0.1], cache: node":                  "remove one of them",
	} {
		c, err := spec.Parse("c.yaml", []byte(local("  addons: {dns: {"+fields+"}}\n")))
		if !strings.Contains(fmt.Sprint(err), want) || err == nil && c.DNSAddresses()[0].String() != "10.96.0.3" {
			t.Errorf("%s: got %v, want %q", fields, err, want)
		}
	}
}
