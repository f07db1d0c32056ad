package spec

import (
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"
)

func TestTrustedCheckoutMarksEveryFieldWithAnEffect(t *testing.T) {
	text, err := Schema()
	if err != nil {
		t.Fatal(err)
	}
	var schema struct {
		Defs map[string]struct {
			Properties map[string]struct{ Description string }
		} `json:"$defs"`
	}
	if err := json.Unmarshal(text, &schema); err != nil {
		t.Fatal(err)
	}
	suspectName := regexp.MustCompile(`(Command|Variable|Env|Endpoints?|URL|URI|Server|Backend|Repo|Dir)$`)
	suspectText := regexp.MustCompile(`(?i)relative to|environment variable|local file|(command|program) and arguments|shell command|\bURLs?\b`)
	descriptions := map[string]string{} // by JSON name, because inline structs have no definition of their own
	for owner, def := range schema.Defs {
		for name, p := range def.Properties {
			descriptions[owner+"."+name] = p.Description
			descriptions[name] += " " + p.Description
		}
	}
	effects, exists := fieldEffects(), map[string]bool{}
	eachTextField(reflect.TypeFor[Cluster](), "", func(path string, owner reflect.Type, f reflect.StructField) {
		key, name := owner.Name()+"."+f.Name, path[strings.LastIndex(path, ".")+1:]
		description, defined := descriptions[owner.Name()+"."+name]
		if !defined {
			description = descriptions[name]
		}
		mark := Sensitivity(f.Tag.Get("sensitive"))
		suspect := pathField.MatchString(name) || suspectName.MatchString(f.Name) || suspectText.MatchString(description) || mark == SecretSource || mark == FreeTextFile
		if suspect && effects[key] == "" && !exists[key] {
			t.Errorf("%s may run a program, read a variable or a file, or name a server; mark it in fieldEffects", key)
		}
		exists[key] = true
	})
	for key, e := range effects {
		if !exists[key] && (e != qualifies || !strings.HasSuffix(key, ".Secret")) {
			t.Errorf("fieldEffects marks %s, which is not a text field", key)
		}
	}
}

const reviewedSpec = `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: prod}
spec:
  kubernetes: {version: v1.37.4}
  provider: {ssh: {user: ops, keyPath: ~/.ssh/id_ed25519, proxyCommand: [./tunnel, a]}}
  controlPlane: {hosts: [{name: cp-1, address: 192.0.2.11}]}
  workers: [{name: a, hosts: [{name: w-1, address: 192.0.2.21}]}]
  state: {s3: {bucket: states, endpoint: "https://s3.example.com"}, unencrypted: true}
  host:
    files: [{path: /etc/license, source: written-by-the-job, secret: true}]
  addons:
    manifests: [{name: m, path: manifests}]
    charts:
      - name: shop
        chart: oci://registry.example.com/shop:1.0.0
        credentials: {username: ci, passwordVariable: CHARTS}
        secretValues: {password: SHOP}
`

func TestTrustedCheckoutLimitsWhatAPullRequestDoes(t *testing.T) {
	outside := filepath.Join(t.TempDir(), "token")
	type pullRequest struct {
		old, edit string
		trusted   [2]string // an edit that both versions have
		links     map[string]string
		path      string
		want      string // empty if the spec is accepted
	}
	sudo := [2]string{"user: ops", "user: ops, sudoPassword: true"}
	privateUnit := [2]string{"    files:", "    units: [{name: u, source: " + outside + "}]\n    files:"}
	for name, c := range map[string]pullRequest{
		"no change":               {},
		"another host":            {old: "192.0.2.21", edit: "192.0.2.22"},
		"another chart version":   {old: "shop:1.0.0", edit: "shop:1.1.0"},
		"a file of the request":   {old: "path: manifests", edit: "path: manifests/a.yaml"},
		"a hook":                  {old: "  addons:", edit: "  upgradePolicy: {hooks: {beforeDrain: {command: [./new]}}}\n  addons:"},
		"a link inside":           {links: map[string]string{"manifests/b.yaml": "a.yaml"}},
		"the default endpoint":    {old: `, endpoint: "https://s3.example.com"`, edit: ""},
		"a new cluster":           {path: "clusters/new.yaml", old: ", proxyCommand: [./tunnel, a]", edit: ""},
		"a new cluster's command": {path: "clusters/new.yaml", want: "proxyCommand runs a program"},
		"a proxy command":         {old: "[./tunnel, a]", edit: "[./tunnel, b]", want: "review this change, and merge it in a separate pull request"},
		"a sign command":          {old: "  addons:", edit: "  pki: {authorities: {cluster: {certPath: ca.crt, signCommand: [./sign]}}}\n  addons:", want: "cluster.signCommand runs a program"},
		"another variable":        {old: "passwordVariable: CHARTS", edit: "passwordVariable: CLUSTERCTL_AGE_IDENTITY", want: "passwordVariable reads an environment variable"},
		"another registry":        {old: "registry.example.com", edit: "other.example.com", want: "passwordVariable reads an environment variable"},
		"another chart":           {old: "/shop:", edit: "/echo:", want: "secretValues reads an environment variable"},
		"another secret value":    {old: "{password: SHOP}", edit: "{title: SHOP}", want: "secretValues reads an environment variable"},
		"a password file":         {old: "passwordVariable: CHARTS", edit: "passwordPath: " + outside, want: "passwordPath reads"},
		"the login key":           {old: "passwordVariable: CHARTS", edit: "passwordPath: ~/.ssh/id_ed25519", want: "passwordPath reads"},
		"a relative path":         {old: "path: manifests", edit: "path: ../../manifests", want: "manifests.path reads"},
		"the state":               {old: "path: manifests", edit: "path: .clusterctl/prod", want: "manifests.path reads"},
		"the Git credentials":     {old: "source: written-by-the-job", edit: "source: ../.git/config", want: "files.source reads"},
		"a secret made visible":   {old: ", secret: true", edit: "", want: "files.source reads"},
		"a file made a link":      {links: map[string]string{"written-by-the-job": outside}, want: "files.source reads"},
		"a base":                  {old: "metadata:", edit: "extends: " + outside + "\nmetadata:", want: "extends reads"},
		"another bucket server":   {old: "s3.example.com", edit: "other.example.com", want: "s3.endpoint receives this machine's credentials"},
		"a known host's sudo":     {trusted: sudo},
		"a new host's sudo":       {trusted: sudo, old: "192.0.2.21", edit: "192.0.2.22", want: "the host at 192.0.2.22:22 receives this machine's credentials"},
		"a known host's unit":     {trusted: privateUnit},
		"a new host's unit":       {trusted: privateUnit, old: "192.0.2.21", edit: "192.0.2.22", want: "the host at 192.0.2.22:22 receives private units"},
		"a spec elsewhere":        {path: "../prod.yaml", want: "below the working directory"},
	} {
		t.Run(name, func(t *testing.T) {
			write := func(path, text string) {
				if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			checkout, reviewed, path := t.TempDir(), strings.Replace(reviewedSpec, c.trusted[0], c.trusted[1], 1), "clusters/prod.yaml"
			write(filepath.Join(checkout, path), reviewed)
			write(filepath.Join(checkout, "clusters/manifests/a.yaml"), "")
			write(outside, "[Service]\nExecStart=/bin/swordfish\n")
			t.Chdir(t.TempDir())
			if !strings.Contains(reviewed, c.old) {
				t.Fatalf("the spec lacks %q", c.old)
			}
			if c.path != "" {
				path = c.path
			}
			write(path, strings.Replace(reviewed, c.old, c.edit, 1))
			for _, file := range []string{"manifests/a.yaml", "more/a.yaml", "written-by-the-job"} {
				write("clusters/"+file, "text")
			}
			for link, target := range c.links {
				_ = os.Remove("clusters/" + link) // The link may replace a file.
				if err := os.Symlink(target, "clusters/"+link); err != nil {
					t.Fatal(err)
				}
			}
			s, err := (Loader{}).LoadUntrusted(path, checkout)
			switch {
			case c.want == "" && (err != nil || s.CommandDir() != filepath.Join(checkout, "clusters")):
				t.Errorf("error %v, spec %v", err, s != nil)
			case c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "swordfish")):
				t.Errorf("error %v, want %q", err, c.want)
			}
		})
	}
}
