package spec_test

import (
	"strings"
	"testing"

	"clusterctl/provision/spec"
)

func TestValidationWarnsAboutKubeletFlags(t *testing.T) {
	for flag, want := range map[string]string{
		`max-pods: "300"`:                     "lower max-pods so that every pod can get an address",
		`max-pods: "250"`:                     "",
		`eviction-hard: memory.available<1Gi`: "add the missing thresholds to eviction-hard",
		`eviction-hard: "memory.available<1Gi,nodefs.available<5%"`: "",
	} {
		c, err := spec.Parse("f", []byte(`apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: demo}
spec:
  kubernetes: {version: v1.37.4, kubeletArgs: {`+flag+`}}
  provider: {local: {}}
  controlPlane: {replicas: 1}
`))
		switch {
		case err != nil:
			t.Errorf("%s: %v", flag, err)
		case want == "" && len(c.Warnings) == 0:
		case want == "" || len(c.Warnings) != 1 || c.Warnings[0].Check != "kubelet-args" || !strings.Contains(c.Warnings[0].String(), want):
			t.Errorf("%s: got %+v, want %q", flag, c.Warnings, want)
		}
	}
}
