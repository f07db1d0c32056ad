package cloud

import (
	"strings"
	"testing"

	"clusterctl/provision/cloud/layout"
	"clusterctl/provision/spec"
)

func TestNewClusterThatCannotWorkIsRefused(t *testing.T) {
	const (
		example, version = "[198.51.100.0/24]", "version: v1.38.0"
		unreachable      = ".access.sshFrom has only example ranges, so clusterctl could not reach the hosts; set it to the public address range that you connect from"
	)
	for _, provider := range []string{"aws", "gcp"} {
		guard := func(machines map[string]string, edits ...string) error {
			edits = append(edits, "      bastion:\n        instanceType: t3.micro\n", "")
			s, err := spec.Parse("dev.yaml", []byte(strings.NewReplacer(edits...).Replace(string(spec.Example(provider)))))
			if err != nil {
				t.Fatal(err)
			}
			kd, err := kindOf(s)
			wantError(t, err, "")
			k := known{kind: kd, cluster: layout.Cluster{Spec: s, Seen: layout.Seen{Machines: machines}}}
			return New(Options{StateDir: t.TempDir()}).guard(t.Context(), k, nil)
		}
		for ranges, want := range map[string]string{
			example:                            "spec.provider." + provider + unreachable,
			"[192.0.2.7/32, 203.0.113.128/25]": unreachable,
			example + "\n        ssh: public":  unreachable,
			example + "\n        ssh: private": "",
			example + "\n        ssh: public\n      useSSHConfig: true\n      keyPath: key": "",
			"[198.51.100.0/24, 100.64.0.7/32]":                                              "",
			"[198.51.100.0/22]":                                                             "",
		} {
			wantError(t, guard(nil, example, ranges), want)
		}
		tls13 := []string{version, version + "\n    apiServerArgs: {tls-min-version: VersionTLS13}", example, "[100.64.0.7/32]"}
		wantError(t, guard(nil, tls13...), map[string]string{"aws": "do not support TLS 1.3; remove tls-min-version from spec.kubernetes.apiServerArgs"}[provider])
		wantError(t, guard(map[string]string{"dev-cp-1": "i-1"}, tls13[:2]...), "")
	}
}
