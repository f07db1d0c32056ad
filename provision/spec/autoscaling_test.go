package spec_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/provision/spec"
)

// loadAutoscaled loads a spec whose pool is on line 5.
func loadAutoscaled(t *testing.T, provider, pool string) (*spec.Cluster, error) {
	plane := "replicas: 1"
	if provider == "ssh: {}" {
		plane = "hosts: [{name: cp, address: 192.0.2.1}]"
	}
	path := filepath.Join(t.TempDir(), "cluster.yaml")
	text := fmt.Sprintf("apiVersion: clusterctl/v1alpha1\nkind: Cluster\nmetadata: {name: dev}\nspec:\n  workers: [{name: burst, %s}]\n"+
		"  kubernetes: {version: v1.37.4}\n  provider: {%s}\n  controlPlane: {%s}\n", pool, provider, plane)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return spec.Load(path)
}

func TestAutoscalingInstallsTheMaximumAndKeepsTheMinimum(t *testing.T) {
	c, err := loadAutoscaled(t, "local: {}", "autoscaling: {min: 2, max: 3}")
	if err != nil {
		t.Fatal(err)
	}
	if got, want := fmt.Sprint(len(c.HostNames()), c.AutoscaledHosts()), "4 [{dev-burst-3 burst 10m0s 10m0s 5 {[] []}}]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestAutoscalingRefusesBadInputWithItsLine(t *testing.T) {
	const local, ssh = "local: {}", "ssh: {}"
	for _, c := range []struct{ provider, pool, want string }{
		{local, "autoscaling: {min: 4, max: 3}", "must not exceed max (3)"},
		{local, "autoscaling: {min: 0}", "max"},
		{local, "autoscaling: {max: 0}", "max"},
		{local, "autoscaling: {min: -1, max: 1}", "min"},
		{local, "replicas: 0, autoscaling: {max: 3}", "cannot be used with spec.workers[0].autoscaling"},
		{local, "autoscaling: {max: 3, startTimeout: 1h}", "from 10s to 15m"},
		{local, "autoscaling: {max: 3, scaleDownAfter: soon}", "must be a duration"},
		{local, "autoscaling: {max: 3}, labels: {karpenter.sh/nodepool: a}", "is reserved for the autoscaler"},
		{"aws: {region: eu-central-1, workers: {spot: true}}", "autoscaling: {max: 3}", "set spot to false for this pool"},
		{ssh, "autoscaling: {max: 1}, hosts: [{name: w, address: 192.0.2.2}]", "set power.start to a command that powers the host on"},
		{ssh, "autoscaling: {max: 1}, hosts: [{name: w, address: 192.0.2.2, power: {start: [wake], stop: []}}]", "must start with the program"},
		{ssh, "autoscaling: {max: 2}, hosts: [{name: w, address: 192.0.2.2, power: {start: [wake]}}]", "must equal the number of hosts"},
	} {
		if _, err := loadAutoscaled(t, c.provider, c.pool); err == nil || !strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), "cluster.yaml:5") {
			t.Errorf("%s: got %v, want line 5 and %q", c.pool, err, c.want)
		}
	}
}
