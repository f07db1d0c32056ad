package check

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"clusterctl/e2e/hosttest"
)

func TestWebhookCheckRunsNoCredentialPlugin(t *testing.T) {
	marker := filepath.Join(t.TempDir(), "marker")
	config := fmt.Appendf(nil, `{apiVersion: v1, kind: Config, current-context: a,
  clusters: [{name: a, cluster: {server: "https://127.0.0.1:1/review"}}],
  contexts: [{name: a, context: {cluster: a, user: a}}],
  users: [{name: a, user: {exec: {apiVersion: client.authentication.k8s.io/v1, interactiveMode: Never, command: touch, args: [%q]}}}]}`, marker)
	if err := askWebhook(t.Context(), hosttest.NewFake("cp-1"), config, "TokenReview", nil); err != nil {
		t.Errorf("the check reports a webhook that it cannot test: %v", err)
	}
	if _, err := os.Stat(marker); err == nil {
		t.Error("the plugin has run on this machine")
	}
}
