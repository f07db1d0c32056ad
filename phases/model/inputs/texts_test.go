package inputs

import (
	"strings"
	"testing"
)

// TestATextMustServeItsField before a program on a host is restarted with it.
func TestATextMustServeItsField(t *testing.T) {
	const config = "apiVersion: v1\nkind: Config\nclusters: [{name: a, cluster: {server: 'https://192.0.2.1'}}]\ncontexts: [{name: a, context: {cluster: a}}]\ncurrent-context: a\n"
	for name, c := range map[string]struct{ field, text, remedy string }{
		"a key instead of a certificate": {"spec.registries[0].servers[0].caPath", "-----BEGIN PRIVATE KEY-----\nAA==\n-----END PRIVATE KEY-----\n", "specify a PEM file with the CA certificate"},
		"a proxy CA that is not PEM":     {"spec.host.imageProxyCAPath", "text", "specify a PEM file with the CA certificate"},
		"no kubeconfig":                  {"spec.authentication.webhook.configPath", "-----BEGIN", "provide a kubeconfig that points to the webhook"},
		"no context":                     {"spec.authentication.webhook.configPath", strings.Replace(config, "current-context: a\n", "", 1), "set current-context to a context that references a cluster"},
		"a file of this machine": {"spec.authorization.webhooks[0].configPath", strings.Replace(config, "server:", "certificate-authority: /etc/ca.crt, server:", 1),
			`use a copy with the files embedded: sh -c "kubectl config view --flatten --kubeconfig FILE > COPY"`},
		"a whole kubeconfig": {"spec.authorization.webhooks[0].configPath", config, ""},
		"a password":         {"spec.registries[0].servers[0].credentials", "x", ""},
	} {
		err := serves(c.field, []byte(c.text))
		if (err == nil) != (c.remedy == "") || err != nil && !strings.HasSuffix(err.Error(), "; "+c.remedy) {
			t.Errorf("%s: error %v", name, err)
		}
	}
}
