package components_test

import (
	"net/url"
	"strings"
	"testing"

	"golang.org/x/net/http/httpproxy"
	"k8s.io/client-go/tools/clientcmd"

	"clusterctl/components"
)

// usesProxy evaluates a unit's NO_PROXY as Go programs do.
func usesProxy(t *testing.T, n components.Node, unit, server string) bool {
	t.Helper()
	_, rest, _ := strings.Cut(string(files(t, n)[components.UnitDir+"/"+unit+".service"].Content), "\nEnvironment=NO_PROXY=")
	exceptions, _, _ := strings.Cut(rest, "\n")
	proxy, err := (&httpproxy.Config{HTTPSProxy: "http://proxy.example", NoProxy: exceptions}).ProxyFunc()(&url.URL{Scheme: "https", Host: server})
	if err != nil {
		t.Fatal(err)
	}
	return proxy != nil
}

func TestProxyExceptionsOverruleTheDefaults(t *testing.T) {
	const registries = `  registries:
  - {name: '198.51.100.9:5000', servers: [{url: 'https://198.51.100.9:5000'}]}
  - {name: own.example, servers: [{url: 'https://own.example', useProxy: false}]}
  - {name: quay.io, servers: [{url: 'https://quay.io'}]}
  - {name: docker.io, servers: [{url: 'https://mirror.example'}, {url: 'https://far.example', useProxy: true}]}
`
	for _, imageProxy := range []string{"imageProxy: 'http://proxy.example', ", ""} {
		v := plain()
		v.rest, v.facts.WebProxy = registries+"  host: {"+imageProxy+"noProxy: [198.51.100.0/24, corp.example]}\n", imageProxy == ""
		n := nodes(t, v)[0]
		for server, want := range map[string]bool{
			"198.51.100.9:5000": false, "own.example": false, "registry.corp.example": false,
			"quay.io": true, "far.example": true, "mirror.example": imageProxy == "",
		} {
			if got := usesProxy(t, n, "containerd", server); got != want {
				t.Errorf("host: {%s}: a pull from %s uses the proxy: %v, want %v", imageProxy, server, got, want)
			}
		}
		if usesProxy(t, n, "etcd-backup", "s3.corp.example") || !usesProxy(t, n, "etcd-backup", "s3.example") {
			t.Errorf("host: {%s}: the backup upload ignores noProxy", imageProxy)
		}
	}
}

func TestCAPathsReachTheHosts(t *testing.T) {
	v := plain()
	v.rest = `  host: {imageProxy: 'https://proxy.example', imageProxyCAPath: ca.crt}
  authentication:
    webhook: {configPath: hook, caPath: ca.crt}
    jwt: [{issuer: {url: 'https://login.example', audiences: [k8s], caPath: ca.crt}, claimMappings: {username: {claim: email}}}]
  authorization: {webhooks: [{name: policy, configPath: hook, caPath: ca.crt}]}
`
	n := nodes(t, v)[0]
	n.Texts = components.Texts{{Path: "ca.crt"}: []byte("company CA"), {Path: "hook"}: []byte(`{apiVersion: v1, kind: Config,
  clusters: [{name: hook, cluster: {server: "https://hook.example", insecure-skip-tls-verify: true}}], users: [{name: api, user: {token: secret}}]}`)}
	webhooks, issuers, got := 0, 0, files(t, n)
	for _, f := range got {
		if text := string(f.Content); strings.Contains(text, "https://login.example") && strings.Contains(text, "certificateAuthority: company CA") {
			issuers++
		} else if strings.Contains(text, "https://hook.example") {
			config, err := clientcmd.Load(f.Content)
			if err != nil {
				t.Fatal(err)
			}
			if server := config.Clusters["hook"]; string(server.CertificateAuthorityData) == "company CA" && !server.InsecureSkipTLSVerify && config.AuthInfos["api"].Token == "secret" && f.Secret {
				webhooks++
			}
		}
	}
	if webhooks != 2 || issuers != 1 {
		t.Errorf("%d webhooks and %d issuers have the CA, want 2 and 1", webhooks, issuers)
	}
	const proxyCA = "/etc/containerd/proxy-ca.crt"
	if unit := string(got[components.UnitDir+"/containerd.service"].Content); string(got[proxyCA].Content) != "company CA" || !strings.Contains(unit, "\nEnvironment=SSL_CERT_FILE="+proxyCA+"\n") {
		t.Errorf("containerd does not trust the proxy's CA:\n%s", unit)
	}
}
