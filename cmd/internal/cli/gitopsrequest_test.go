package cli

import (
	"encoding/hex"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestPipelinePlansAHostileRequestWithoutHarm(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, q *http.Request) { t.Errorf("the plan requested %s", q.URL) }))
	defer server.Close()
	outside := t.TempDir()
	marker, private := outside+"/marker", outside+"/private.yaml"
	noError(t, os.WriteFile(private, []byte(`{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "swordfish"}, "required": ["swordfish"]}`), 0o600),
		os.WriteFile(outside+"/mark", []byte("#!/bin/sh\n: >"+marker+"\n"), 0o700))

	spec := strings.Replace(newEmptyHosts(t, "v1.37.4").text, "{metrics: none}",
		"{metrics: none, manifests: [{name: app, path: app}], charts: [{name: shop, chart: ./shop, secretValues: {password: SHOP}}]}", 1)
	c := newCheckout(t, "real")
	c.env = append(c.env, "SHOP=swordfish", "SPEC="+spec)
	c.bash(t, 0, c.dir, `cd clusters; printf %s "$SPEC" >dev.yaml; mkdir -p app shop/templates; git rm --quiet known_hosts
echo 'configMapGenerator: [{name: settings}]' >app/kustomization.yaml
echo '{apiVersion: v2, name: shop, version: 1.0.0}' >shop/Chart.yaml
git add --all; git commit --quiet --message add-ons; git push --quiet origin main`)
	// A request's plan has its own cache, which lacks the bundle.
	c.bash(t, 0, c.dir, fmt.Sprintf(`sed -i 's|clusterctl plan clusters/|& --bundle-dir %s|' ci/pipeline.sh; git commit --quiet --all --message bundles; git push --quiet origin main`,
		filepath.Join(os.Getenv("CLUSTERCTL_CACHE"), "bundles")))

	const notOwn = "which is not one of the checkout's own files"
	repository := "file://" + c.dir + "?ref=--upload-pack=" + outside + "/mark"
	for i, request := range []struct {
		script string
		code   int
		says   string
	}{
		{`echo '{apiVersion: v1, kind: ConfigMap, metadata: {name: "x{{ printf "%x" .Values.password }}{{ getHostByName "localhost" }}"}}' >shop/a; ln -s ../a shop/templates/a.yaml
echo '{"allOf": [{"$ref": "` + server.URL + `"}, {"$ref": "file://` + private + `"}]}' >shop/values.schema.json
mkdir objects refs; touch objects/a refs/a; echo 'ref: refs/heads/main' >HEAD; printf '[core]\nworktree = .\nfsmonitor = ` + outside + `/mark\n' >config`, exitDone, "previewed without secret values"},
		{`mkdir -p 'app/` + repository + `'; touch 'app/` + repository + `/a'; echo 'resources: ["` + repository + `"]' >app/kustomization.yaml`, exitUsage, "does not fetch remote resources"},
		{"ln -s " + private + " app/a.yaml; echo 'resources: [a.yaml]' >app/kustomization.yaml", exitUsage, notOwn},
		{"mkdir -p shop/templates; ln -s " + private + " shop/templates/a.yaml", exitUsage, notOwn},
		{"ln -s ../../.git shop/files", exitUsage, notOwn},
	} {
		clone := c.another(t, fmt.Sprint("job-", i))
		clone.bash(t, 0, clone.dir, "git push --quiet origin :refs/pull/7/head 2>/dev/null || true")
		said := clone.request(t, "cd clusters; mkdir -p shop/templates\n"+request.script+"\ncd ..").bash(t, request.code, clone.dir, "ci/pipeline.sh plan")
		_, err := os.Stat(marker)
		if !strings.Contains(strings.Join(strings.Fields(said), " "), request.says) || err == nil || strings.Contains(said, "swordfish") || strings.Contains(said, hex.EncodeToString([]byte("swordfish"))) {
			t.Errorf("after %s, with the marker's error %v:\n%s", request.script, err, said)
		}
	}
}
