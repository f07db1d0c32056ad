package diff

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"clusterctl/components/resource"
)

func describe(changes []resource.Change) string {
	var out []string
	for _, c := range changes {
		out = append(out, fmt.Sprintf("%s %s [%s] [%s]", c.Op, c.Field, c.Old, c.New))
	}
	return strings.Join(out, "\n")
}

func compare(name, live, want string) string {
	return describe(File([]byte(live), resource.File{Path: "/etc/" + name, Content: []byte(want)}))
}

const service = "[Service]\nRestartSec=1s\nExecStart=/opt/k/v1.37.4/kube-apiserver \\\n  --authorization-mode=Node,RBAC \\\n  --v=2\n"

func TestFileChanges(t *testing.T) {
	edited := func(from, to string) string { return strings.Replace(service, from, to, 1) }
	for _, tt := range []struct{ file, live, want, changes string }{
		{"a.service", service, edited("--v=2", "--v=4"), "change --v [2] [4]"},
		{"a.service", service, edited("--v=2", `--v=2 "--oidc-prefix=a b"`), "add --oidc-prefix [] [a b]"},
		{"a.service", edited("Node,RBAC", "AlwaysAllow"), service, "change --authorization-mode [AlwaysAllow] [Node,RBAC]"},
		{"a.service", edited("--v=2", "--v 2 --enable-bootstrap-token-auth=true"), service, "remove --enable-bootstrap-token-auth [true] []"},
		{"a.service", edited("--v=2", "--v=2 --token-auth-file=/etc/tokens.csv"), service, "remove --token-auth-file [/etc/tokens.csv] []"},
		{"a.service", edited("--v=2", "--v=2 --feature-gates=ServiceAccountTokenJTI=true,InPlaceResize=false"), service,
			"remove --feature-gates [ServiceAccountTokenJTI=true,InPlaceResize=false] []"},
		{"a.service", edited("v1.37.4", "v1.36.8"), service, "change ExecStart [/opt/k/v1.36.8/kube-apiserver] [/opt/k/v1.37.4/kube-apiserver]"},
		{"a.service", edited("1s", "5s") + "# by hand\n", service, "remove  [# by hand] []\nremove  [RestartSec=5s] []\nadd  [] [RestartSec=1s]"},
		{"a.service", service + "Environment=HTTPS_PROXY=http://jo:pw@proxy.example:3128 GOGC=50\n", service,
			"remove  [Environment=HTTPS_PROXY=http://(hidden)@proxy.example:3128 GOGC=50] []"},
		{"a.service", service + "\n\n", service, "change whitespace or order [] []"},
		{"a.yaml", "maxPods: 110\na: {b: static}\n", "maxPods: 50\nc: [x]\n", "remove a.b [static] []\nadd c[0] [] [x]\nchange maxPods [110] [50]"},
		{"a.yaml", "authorization: {mode: AlwaysAllow}", "authorization: {mode: Webhook}", "change authorization.mode [AlwaysAllow] [Webhook]"},
		{"a.yaml", "rules: [{level: A}, {level: B}]", "rules: [{level: None}, {level: A}, {level: B}]", "add rules[0].level [] [None]"},
		{"a.yaml", "a: 1", "a: {b: 2}", "remove a [1] []\nadd a.b [] [2]"},
		{"a.yaml", "a: 1\nb: [\n", "a: 1\n", "remove  [b: [] []"},
		{"a.yaml", "a: 1\na: 2\n", "a: 1\n", "remove  [a: 2] []"},
		{"a.yaml", "", "taints: [{key: gpu}]", "add taints[0].key [] [gpu]"},
		{"a.json", `{"address": "[fd00::1a2b]:6443"}`, `{"address": "192.0.2.1:6443"}`, "change address [[fd00::1a2b]:6443] [192.0.2.1:6443]"},
		{"a.toml", "[a]\n  SystemdCgroup = false\n", "[a]\n  SystemdCgroup = true\n", "remove  [SystemdCgroup = false] []\nadd  [] [SystemdCgroup = true]"},
		{"a.conf", "\xff\xfe", "a\n", "change content [(hidden)] [(hidden)]"},
	} {
		if got := compare(tt.file, tt.live, tt.want); got != tt.changes {
			t.Errorf("%s from %q to %q:\n%s\nwant\n%s", tt.file, tt.live, tt.want, got, tt.changes)
		}
	}
}

// The canary is an ordinary word, so only its place can mark it as a secret.
func TestSecretsAreHiddenByTheirPlace(t *testing.T) {
	const canary = "swordfish"
	for _, tt := range []struct {
		file, text string
		liveOnly   bool // the spec cannot put a secret there without naming it
	}{
		{"a.service", "ExecStart=/bin/a --oidc-client-secret=%s", false},
		{"a.service", "ExecStart=/bin/a --token %s", false},
		{"a.service", "ExecStart=/bin/a \\\n \"--password=a %s\"", false},
		{"a.service", "ExecStart=/bin/a --server=https://jo:%s@example.com", false},
		{"a.service", "ExecStart=/bin/a --server=https://example.com/hook?sig=%s", false},
		{"a.service", "ExecStart=/bin/a \\\n# --token=%s \\\n --v=1", false},
		{"a.service", "Environment=HTTP_PROXY=http://jo:%s@proxy:3128", false},
		{"a.service", "Environment=\"https_proxy=http://jo:a/b @%s@proxy\"", false},
		{"a.service", "Environment=HTTP_PROXY=jo:%s@proxy:3128", false},
		{"a.service", "Environment=AWS_SECRET_ACCESS_KEY=%s", false},
		{"a.service", "SetCredential=db:%s", false},
		{"a.service", "Environment=ANYTHING=%s", true},
		{"a.service", "Environment=A=1 \\\n anything=%s", true},
		{"a.service", "#Environment=ANYTHING=%s", true},
		{"a.service", "ExecStartPre=/usr/bin/curl -u jo:%s", true},
		{"a.service", "ExecStart=/bin/sh -c \"mysql -p%s\"", true},
		{"a.timer", "# the password is %s", false},
		{"a.yaml", "password: %s", false},
		{"a.yaml", "users: [{user: {token: %s}}]", false},
		{"a.yaml", "env: [{name: DB_PASSWORD, value: %s}]", false},
		{"a.yaml", "args: [--password, %s]", false},
		{"a.yaml", "config: |\n  a = 1\n  apiKey = %s\n", false},
		{"a.yaml", "secret: |\n  a\n  %s\n", false},
		{"a.yaml", "broken: [\npassword: |\n  %s\n", false},
		{"a.yaml", "broken: [\nenv:\n- name: DB_PASSWORD\n  value: %s\n", false},
		{"a.yaml", "providers: [{env: [{name: ANYTHING, value: %s}]}]", true},
		{"a.yaml", "staticPodURLHeader: {X-Anything: [%s]}", true},
		{"a.json", `{"auths": {"example.com": {"auth": "%s"}}}`, false},
		{"a.conflist", `{"plugins": [{"etcd_key": "%s"}]}`, false},
		{"hosts.toml", "[host.\"https://a\".header]\nAuthorization = \"Basic %s\"", false},
		{"hosts.toml", "[host.\"https://jo:%s@a\"]", false},
		{"hosts.toml", "[host.\"https://a\".header]\nX-Anything = \"%s\"", true},
		{"config.toml", "[registry.configs.\"a\".auth]\n  anything = \"%s\"", false},
		{"config.toml", "password = \"\"\"\n%s\n\"\"\"", false},
		{"a.conf", "-----BEGIN PRIVATE KEY-----\n%s\n-----END PRIVATE KEY-----", false},
		{"a.env", "ANYTHING=%s", true},
		{"zone.xml", "<login password=\"%s\"/>", false},
		{"script", "#!/bin/sh\nexport anything=%s", true},
		{"script", "#!/bin/sh\nlogin jo \\\n  %s", true},
	} {
		text, other := fmt.Sprintf(tt.text, canary), fmt.Sprintf(tt.text, "other")
		results := []string{compare(tt.file, text, "a: 1\n"), compare(tt.file, text, other)}
		if !tt.liveOnly {
			results = append(results, compare(tt.file, "a: 1\n", text), compare(tt.file, other, text), compare(tt.file, "", text))
		}
		for _, got := range results {
			if got == "" || strings.Contains(got, canary) {
				t.Errorf("%s with %q:\n%s", tt.file, text, got)
			}
		}
	}
}

func TestLiveSecretsAreHiddenByTheirShape(t *testing.T) {
	for _, canary := range []string{"hunter2", "p@ss!word", "CANARY", "abcdef.0123456789abcdef", "ghp_qZxKwJvHtPl", "c3dvcmRmaXNo==", "qzxkwjvhtpl", "123456789012"} {
		for file, text := range map[string]string{"a.service": "ExecStart=/bin/a --anything=%s", "a.yaml": "anything: '%s'", "a.json": `{"%s": 1}`, "a.toml": "# use %s", "a.conf": "%s"} {
			if canary == "CANARY" && file == "a.json" { // It looks like the name of a variable.
				continue
			}
			if got := compare(file, fmt.Sprintf(text, canary), "a: 1\n"); strings.Contains(got, strings.Trim(canary, "=")) || !strings.Contains(got, Hidden) {
				t.Errorf("%s with %s:\n%s", file, canary, got)
			}
		}
	}
}

func TestSecretFilesAreNeverQuoted(t *testing.T) {
	want := resource.File{Path: "/etc/a.yaml", Content: []byte("a: new"), Secret: true}
	if got := describe(File([]byte("a: old"), want)); got != "change content [(hidden)] [(hidden)]" || NeedsContent(want) {
		t.Errorf("got %s", got)
	}
}

func TestCertificateChanges(t *testing.T) {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	issue := func(serial int64, issuer string, year int, ca bool, names ...string) string {
		template := &x509.Certificate{SerialNumber: big.NewInt(serial), Subject: pkix.Name{CommonName: "api"}, DNSNames: names,
			NotAfter: time.Date(year, 1, 2, 0, 0, 0, 0, time.UTC), IsCA: ca, BasicConstraintsValid: true}
		der, err := x509.CreateCertificate(rand.Reader, template, &x509.Certificate{Subject: pkix.Name{CommonName: "ca"}, SubjectKeyId: []byte(issuer)}, public, private)
		if err != nil {
			t.Fatal(err)
		}
		return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})) + string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}))
	}
	live := issue(1, "aaaaa", 2030, false, "a", "b")
	for want, changes := range map[string]string{
		issue(2, "aaaaa", 2030, false, "a", "c"): "remove DNS name b [] []\nadd DNS name c [] []",
		issue(3, "bbbbb", 2031, false, "a", "b"): "change expires [2030-01-02] [2031-01-02]\nchange issuer [CN=ca (key ID 61616161)] [CN=ca (key ID 62626262)]",
		issue(4, "aaaaa", 2030, false, "a", "b"): "change serial number [1] [4]",
		live + "\n":                              "change content [(hidden)] [(hidden)]",
	} {
		if got := describe(File([]byte(live), resource.File{Content: []byte(want), Secret: true})); got != changes {
			t.Errorf("got\n%s\nwant\n%s", got, changes)
		}
	}
	first := issue(5, "aaaaa", 2030, true)
	got := File([]byte(first), resource.File{Content: []byte(first + issue(6, "aaaaa", 2040, true))})
	if len(got) != 1 || got[0].Op != resource.Added || got[0].New != "CN=api, expires 2040-01-02" {
		t.Errorf("a second CA: %v", got)
	}
}

func TestPermissionAndNodeChanges(t *testing.T) {
	if got := describe(Permissions(resource.FileDigest("a", 0o644, "jo:jo"), resource.FileDigest("a", 0o600, ""))); got != "change mode [0644] [0600]\nchange owner [jo:jo] [root:root]" {
		t.Errorf("got\n%s", got)
	}
	live := resource.Node{Labels: map[string]string{"a": "1", "b": "", "same": "x"}, Taints: []corev1.Taint{{Key: "gpu", Value: "yes", Effect: corev1.TaintEffectNoSchedule}}}
	want := resource.Node{Labels: map[string]string{"a": "2", "c": "3", "same": "x"}}
	if got := describe(Node(live, want)); got != "change label a [1] [2]\nremove label b [] []\nadd label c [] [3]\nremove taint gpu:NoSchedule [yes] []" {
		t.Errorf("got\n%s", got)
	}
}
