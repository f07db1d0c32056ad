package cli

import (
	"strings"
	"testing"
)

func TestTrustedCheckoutStopsEveryCommand(t *testing.T) {
	r := newRequest(t)
	r.write("clusters/dev.yaml", strings.Replace(r.spec, "user: root", "user: root, proxyCommand: [touch, "+r.marker+"]", 1))
	t.Setenv("CLUSTERCTL_TRUSTED_CHECKOUT", t.TempDir())
	t.Chdir("clusters")
	for _, line := range []string{"plan", "plan . -o markdown", "up dev.yaml --yes", "status dev.yaml", "spec validate .", "etcd backup .", "kubectl dev.yaml -- get nodes", "version"} {
		r.expect(line, exitUsage, "CLUSTERCTL_TRUSTED_CHECKOUT is no longer supported")
	}
	const step = "move ci/pipeline.sh and the CI configuration away, and generate a new pipeline (docs/guides/gitops.md); in your own pipeline, plan only merged commits"
	if err := refuseTrustedCheckout(); err == nil || !strings.HasSuffix(err.Error(), step) {
		t.Errorf("the refusal lacks the upgrade step: %v", err)
	}
}
