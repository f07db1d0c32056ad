package check_test

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"k8s.io/client-go/util/cert"

	"clusterctl/components"
	"clusterctl/e2e/hosttest"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/observe"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

// company has a login provider and a webhook behind one name. What a path answers may be changed.
func company(t *testing.T) (answers map[string]string, server *httptest.Server, authority []byte) {
	t.Helper()
	answers = map[string]string{
		"/.well-known/openid-configuration": `{"issuer": "https://example.com", "jwks_uri": "https://example.com/keys"}`,
		"/keys":                             `{"keys": [{"kty": "EC"}]}`,
	}
	server = httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if text, ok := answers[r.URL.Path]; ok {
			io.WriteString(w, text)
			return
		}
		var review struct{ Kind string }
		if err := json.NewDecoder(r.Body).Decode(&review); err != nil || r.Method != http.MethodPost {
			http.Error(w, "no review", http.StatusBadRequest)
			return
		}
		_ = json.NewEncoder(w).Encode(review)
	}))
	t.Cleanup(server.Close)
	authority, err := cert.EncodeCertificates(server.Certificate())
	if err != nil {
		t.Fatal(err)
	}
	return answers, server, authority
}

// TestLoginServicesThatDoNotServeAPIServersAreNamed: nobody gets in by them, and the API answers as always.
func TestLoginServicesThatDoNotServeAPIServersAreNamed(t *testing.T) {
	own := map[string]observe.Report{"cp-1": {DropIns: []observe.DropIn{{Units: []string{"kube-apiserver.service"},
		Settings: []observe.Setting{{Name: "Environment", Value: "HTTPS_PROXY=http://192.0.2.1:3128"}}}}}}
	for name, c := range map[string]struct {
		path, answer string // instead of what is right
		seen         map[string]observe.Report
		want         string
	}{
		"all is well":           {},
		"another issuer":        {path: "/.well-known/openid-configuration", answer: `{"issuer": "https://old.example"}`, want: `the API server cannot use the OIDC issuer https://example.com: the discovery document reports a different issuer, "https://old.example"`},
		"no CAs":                {want: "the host has no trusted CA certificates"},
		"no keys":               {path: "/keys", answer: "{}", want: "the issuer publishes no signing keys at https://example.com/keys"},
		"a page":                {path: "/review", answer: "<html>", want: "the API server cannot use the authentication webhook: https://example.com/review: invalid JSON"},
		"something else":        {path: "/review", answer: `{"kind": "Login"}`, want: `the response has kind "Login" instead of "TokenReview"`},
		"by a proxy of its own": {path: "/keys", answer: "{}", seen: own},
	} {
		t.Run(name, func(t *testing.T) {
			answers, server, authority := company(t)
			if c.path != "" {
				answers[c.path] = c.answer
			}
			value := phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 1, 0, `  authentication:
    jwt: [{issuer: {url: "https://example.com", audiences: [k8s], certificateAuthorityPath: ca.crt}, claimMappings: {username: {claim: email}}}]
    webhook: {configPath: hook}
  authorization: {webhooks: [{name: corp, configPath: hook}]}
`), phasetest.NewSecrets(t))
			value.Texts = components.Texts{{Path: "ca.crt"}: authority, {Path: "hook"}: fmt.Appendf(nil, `{"apiVersion": "v1", "kind": "Config",
				"clusters": [{"name": "a", "cluster": {"server": "https://example.com/review", "certificate-authority-data": %q}}],
				"contexts": [{"name": "a", "context": {"cluster": "a"}}], "current-context": "a"}`, base64.StdEncoding.EncodeToString(authority))}
			if name == "no CAs" {
				value.Spec.Spec.Authentication.JWT[0].Issuer.CertificateAuthorityPath = ""
			}
			env, err := engine.NewEnv(value, host.NewPool(value.Inventory, func(h inventory.Host) host.Host {
				fake := hosttest.NewFake(h.Name)
				fake.Handle(func(context.Context, host.Cmd) (host.Result, error) { return host.Result{}, nil }, "sh")
				fake.HandleDial(func(ctx context.Context, _, addr string) (net.Conn, error) {
					return new(net.Dialer).DialContext(ctx, "tcp", server.Listener.Addr().String())
				})
				return fake
			}), phases.Up())
			if err != nil {
				t.Fatal(err)
			}
			if c.seen == nil {
				c.seen = map[string]observe.Report{"cp-1": {}}
			}
			found := check.JudgeLogins(t.Context(), env, c.seen)
			if c.want == "" && len(found) > 0 || c.want != "" && (len(found) == 0 || found[0].Host != "cp-1" || !strings.Contains(found[0].Message, c.want)) {
				t.Errorf("found %+v, want %q", found, c.want)
			}
			do, ok := map[string]string{
				"another issuer": "make sure that spec.authentication.jwt[0].issuer has the correct URL, then run: clusterctl up spec.yaml",
				"something else": "make sure that hook has the correct URL, then run: clusterctl up spec.yaml",
				"no CAs":         "install the ca-certificates package on the host, then run there as root: systemctl restart kube-apiserver",
				"no keys":        "configure a signing key in your identity provider",
				"a page":         "check that the host can reach the service, or correct hook and run: clusterctl up spec.yaml",
			}[name]
			if ok && len(found) > 0 && found[0].Remedy.String() != do {
				t.Errorf("advice %q, want %q", found[0].Remedy, do)
			}
		})
	}
}
