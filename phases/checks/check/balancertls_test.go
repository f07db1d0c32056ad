package check_test

import (
	"strings"
	"testing"

	"clusterctl/phases/checks/check"
	"clusterctl/provision/spec"
)

func TestTLS13OnAWSIsReported(t *testing.T) {
	s, err := spec.Parse("dev.yaml", spec.Example("aws"))
	if err != nil {
		t.Fatal(err)
	}
	for version, findings := range map[string]int{"VersionTLS12": 0, "VersionTLS13": 1} {
		s.Spec.Kubernetes.APIServerArgs = map[string]string{"tls-min-version": version}
		got := check.CloudSettings(s)
		if len(got) != findings || findings > 0 && !strings.Contains(got[0].Remedy.String(), "remove tls-min-version from spec.kubernetes.apiServerArgs") {
			t.Errorf("%s: findings %v", version, got)
		}
	}
}
