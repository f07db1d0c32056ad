package spec_test

import (
	"strings"
	"testing"

	"clusterctl/provision/spec"
)

// awsWith parses a spec with further lines of spec.provider.aws and of spec.
func awsWith(provider, more string) (*spec.Cluster, error) {
	return spec.Parse("spec.yaml", []byte(`apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: dev}
spec:
  kubernetes: {version: v1.37.4}
  controlPlane: {replicas: 1}
  etcd: {replicas: 1}
  provider:
    aws:
      region: eu-central-1
      zones: [eu-central-1a]
      access: {sshFrom: [198.51.100.0/24]}
      `+provider+"\n  "+more+"\n"))
}

func TestUnworkableValuesStopOnlyNewClusters(t *testing.T) {
	const plane = "controlPlane: {userData: \"#!/bin/sh\\nid\", additionalSecurityGroups: [sg-1]}\n      "
	for provider, want := range map[string]string{
		plane + `etcd: {userData: ""}`: `is empty, so the etcd machines get the value of spec.provider.aws.controlPlane.userData; ` +
			`omit the field to use that value; for none, write [] for a list, {} for tags, or "#!/bin/sh" for a script`,
		plane + "etcd: {additionalSecurityGroups: }":                          "controlPlane.additionalSecurityGroups",
		plane + `etcd: {additionalSecurityGroups: [], userData: "#!/bin/sh"}`: "",
		`etcd: {userData: ""}`:                                         "",
		"userData: >\n        #!/bin/sh\n        id":                   "write it as a block after |, which keeps the line breaks",
		"userData: >\n        #!/bin/sh\n        set -e\n\n        id": "has its commands on the #! line",
		"userData: |\n        #!/bin/bash -eu\n        id":             "",
		"userData: |\n        #!/usr/bin/env -S bash -eu\n        id":  "",
	} {
		c, err := awsWith(provider, "")
		switch {
		case err != nil:
			t.Errorf("%s: %v", provider, err)
		case want == "" && len(c.Warnings) > 0:
			t.Errorf("%s: %v", provider, c.Warnings)
		case want != "" && (len(c.Warnings) != 1 || !c.Warnings[0].BlocksUp || c.Warnings[0].Line < 13 || !strings.Contains(c.Warnings[0].String(), want)):
			t.Errorf("%s: %+v, want %q", provider, c.Warnings, want)
		case strings.Contains(provider, "[], ") && len(c.Spec.Provider.AWS.Etcd.AdditionalSecurityGroups) > 0:
			t.Errorf("an empty list inherits %v", c.Spec.Provider.AWS.Etcd.AdditionalSecurityGroups)
		}
	}
}

func TestRefusalsNameTheRightPlace(t *testing.T) {
	for _, c := range []struct{ provider, more, want string }{
		{provider: `userData: "#!/bin/sh\r\nid"`, want: "spec.yaml:13: spec.provider.aws.userData: must not contain carriage returns or other control characters; write it as a block"},
		{provider: "workers: {userData: a}", want: "did you mean userData under spec.provider.aws.pools[] or spec.provider.aws?"},
		{provider: "workers: {machineType: a}", want: "valid fields: instanceType"},
		{more: "addons: {pods: {dns: {resources: {limits: {memory: 512m}}}}}", want: "spec.yaml:14: spec.addons.pods.dns.resources.limits[memory]: is less than 1Mi"},
		{more: "addons: {pods: {dns: {resources: {requests: {cpu: 500}}}}}", want: "requests[cpu]: is more than 256 cores"},
		{more: "addons: {pods: {dns: {resources: {limits: {memory: lots}}}}}", want: "is not a quantity"},
		{more: "addons: {pods: {dns: {resources: {limits: {ram: 1Gi}}}}}", want: "is not cpu, memory or ephemeral-storage"},
		{more: "addons: {pods: {dns: {resources: {limits: {cpu: 1}, requests: {cpu: 2}}}}}", want: "exceeds the limit of 1"},
		{more: "addons: {pods: {dns: {nodeSelector: {'a b': c}}}}", want: "is not a valid key and value"},
	} {
		if _, err := awsWith(c.provider, c.more); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s%s: %v, want %q", c.provider, c.more, err, c.want)
		}
	}
}
