package cli

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/charmbracelet/x/ansi"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/cmd/internal/view"
	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/e2e/golden"
	"clusterctl/e2e/sim"
	"clusterctl/phases"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/pipeline/run"
	workflow "clusterctl/phases/pipeline/session"
	"clusterctl/phases/workflows/up"
	"clusterctl/provision/host/sshkey"
	"clusterctl/provision/spec"
)

// reviewedCluster is a simulated cluster with one control-plane host and two workers, whose spec a test edits.
type reviewedCluster struct {
	t          *testing.T
	hosts      *sim.Cluster
	path, text string
	files      []resource.File // of cp-1
}

// newEmptyHosts returns a reviewedCluster before its first up.
func newEmptyHosts(t *testing.T, version string) *reviewedCluster {
	t.Helper()
	dir := t.TempDir()
	t.Setenv("CLUSTERCTL_CACHE", filepath.Join(dir, "cache"))
	t.Setenv("SSH_AUTH_SOCK", "")
	hosts, err := sim.Listen(t.Context(), "../../..", t.TempDir(), "cp-1", "worker-1", "worker-2")
	noError(t, err)
	hosts.Tick = 5 * time.Millisecond
	t.Cleanup(hosts.Close)
	for _, v := range []string{"v1.36.8", "v1.37.4"} {
		_, err := sim.WriteTinyBundle(filepath.Join(dir, "cache", "bundles"), v, sim.Arch)
		noError(t, err)
	}
	_, err = sshkey.Make(filepath.Join(dir, "key"), "test")
	noError(t, err)
	c := &reviewedCluster{t: t, hosts: hosts, path: filepath.Join(dir, "dev.yaml"), text: fmt.Sprintf(`apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: dev}
spec:
  kubernetes: {version: %s, kubeletConfig: {maxPods: 110}}
  provider: {ssh: {insecureHostKey: true, user: root, keyPath: %s/key}}
  addons: {metrics: none}
  controlPlane: {hosts: %s}
  workers:
  - name: default
    labels: {tier: web}
    hosts: %s
`, version, dir, hosts.Hosts("cp-1"), hosts.Hosts("worker-1", "worker-2"))}
	c.edit("", "")
	return c
}

func newReviewedCluster(t *testing.T, version string) *reviewedCluster {
	t.Helper()
	c := newEmptyHosts(t, version)
	s := c.open()
	inv, err := s.Provider.Inventory(t.Context(), s.Spec)
	noError(t, err)
	built, err := s.Bundles.Source(version, sim.Arch)
	noError(t, err)
	created := time.Now().Add(-time.Minute) // A reissued certificate then always has other renewal dates.
	prepared, err := inputs.Prepare(t.Context(), inputs.Sources{Spec: s.Spec, Inventory: inv, State: s.State, Bundle: built, Now: created, Rand: rand.Reader})
	noError(t, err, prepared.Save(s.State))
	var out strings.Builder
	if code := Execute(t.Context(), []string{"up", c.path, "--yes"}, Streams{In: strings.NewReader(""), Out: &out, Err: &out}); code != 0 {
		t.Fatal(out.String())
	}
	c.hosts.Forget()
	wants, err := engine.Wants(prepared.Cluster, phases.Up())
	noError(t, err)
	for _, w := range wants {
		if f, ok := w.(resource.File); ok && f.Host == "cp-1" {
			c.files = append(c.files, f)
		}
	}
	return c
}

func (c *reviewedCluster) edit(from, to string) {
	c.t.Helper()
	if !strings.Contains(c.text, from) {
		c.t.Fatalf("the spec lacks %q", from)
	}
	c.text = strings.Replace(c.text, from, to, 1)
	noError(c.t, os.WriteFile(c.path, []byte(c.text), 0o600))
}

func (c *reviewedCluster) open() *session {
	c.t.Helper()
	loaded, err := spec.Load(c.path)
	noError(c.t, err)
	o := &clusterOptions{ctx: c.t.Context(), streams: Streams{Out: io.Discard, Err: io.Discard}, log: slog.New(slog.DiscardHandler), parallel: 4, format: view.Text}
	s, err := o.session(loaded)
	noError(c.t, err)
	return s
}

func (c *reviewedCluster) plan() workflow.Plan {
	c.t.Helper()
	s := c.open()
	v, err := up.Preview(c.t.Context(), s.Session, run.Intent{})
	noError(c.t, err)
	p := v.Plan()
	p.Errors, p.Notes = nil, nil // They describe the limits of the simulation.
	return p
}

// randomLine matches the lines with certificate dates, which differ in each run and are left out of the golden files.
var randomLine = regexp.MustCompile(`(?m)^.*(OnCalendar=|~ expires: |~ serial number: ).*\n`)

func (c *reviewedCluster) render(p workflow.Plan, format view.Format, full bool) string {
	c.t.Helper()
	var out bytes.Buffer
	noError(c.t, view.Output{W: &out, Format: format, Width: 100}.Plan(shownPlan(p), full))
	return strings.ReplaceAll(out.String(), c.path, "dev.yaml")
}

// installChart adds a chart to the spec, and stores a revision that had these values and the same secret path.
func (c *reviewedCluster) installChart(deployed, wanted string) {
	const chart = "{apiVersion: v2, name: shop, version: 1.0.0}"
	dir := filepath.Join(filepath.Dir(c.path), "shop")
	noError(c.t, os.Mkdir(dir, 0o755), os.WriteFile(filepath.Join(dir, "Chart.yaml"), []byte(chart), 0o600))
	c.t.Setenv("SHOP_LOGIN", "new-canary")
	c.edit("addons: {", "addons: {charts: [{name: shop, chart: shop, namespace: default, values: "+wanted+", secretValues: {login: SHOP_LOGIN}}], ")
	revision := `{"name": "shop", "namespace": "default", "version": 1, "info": {"status": "deployed"}, "config": ` + deployed +
		`, "chart": {"metadata": {"name": "shop", "version": "1.0.0"}}}`
	c.hosts.Store("cp-1", &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "sh.helm.release.v1.shop.v1", Labels: map[string]string{
			"name": "shop", "owner": "helm", "clusterctl/revision": "1", "clusterctl/secret-paths": resource.SumStrings("1", "login")[:40],
			"clusterctl/chart": resource.SumStrings("Chart.yaml", resource.Sum([]byte(chart)))[:40],
		}},
		Data: map[string][]byte{"release": []byte(base64.StdEncoding.EncodeToString([]byte(revision)))},
	})
}

func (c *reviewedCluster) editFile(host, path, from, to string) {
	c.t.Helper()
	text := c.hosts.Read(host, path)
	if !strings.Contains(text, from) {
		c.t.Fatalf("%s lacks %q", path, from)
	}
	c.hosts.Write(host, path, strings.Replace(text, from, to, 1), 0)
}

func TestPlanShowsWhatChanges(t *testing.T) {
	for _, tt := range []struct {
		name, version string
		change        func(c *reviewedCluster)
		reads         int  // round trips for file contents
		allFormats    bool // also compare JSON and Markdown
	}{
		{name: "none", change: func(*reviewedCluster) {}},
		{name: "apiserver-flag", reads: 1, allFormats: true, change: func(c *reviewedCluster) {
			c.edit("kubeletConfig:", `apiServerArgs: {max-requests-inflight: "800"}, kubeletConfig:`)
		}},
		{name: "kubelet-field", reads: 2, change: func(c *reviewedCluster) { c.edit("maxPods: 110", "maxPods: 50") }},
		{name: "label", change: func(c *reviewedCluster) { c.edit("tier: web", "tier: batch, team: blue") }},
		{name: "certificate-name", reads: 1, change: func(c *reviewedCluster) { c.edit("controlPlane: {", "controlPlane: {certSANs: [api.example.com], ") }},
		{name: "chart-value", change: func(c *reviewedCluster) {
			c.installChart(`{"replicas": 1, "image": {"tag": "1.4.0"}, "login": "old-canary"}`, "{replicas: 3, image: {tag: 1.5.0}}")
		}},
		{name: "removed-worker", change: func(c *reviewedCluster) { c.edit(c.hosts.Hosts("worker-1", "worker-2"), c.hosts.Hosts("worker-1")) }},
		{name: "version", version: "v1.36.8", reads: 3, change: func(c *reviewedCluster) { c.edit("v1.36.8", "v1.37.4") }},
		{name: "edited-file", reads: 2, change: func(c *reviewedCluster) {
			c.editFile("cp-1", "/etc/systemd/system/kube-apiserver.service", "--profiling=false", "--profiling=true --v=6")
			c.editFile("worker-1", "/etc/containerd/config.toml", `"overlayfs"`, `"native"`)
			c.hosts.Write("cp-1", components.ServiceKeyPath, c.hosts.Read("cp-1", components.ServiceKeyPath), 0o644)
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := newReviewedCluster(t, cmp.Or(tt.version, "v1.37.4"))
			tt.change(c)
			p, name := c.plan(), "testdata/plans/"+tt.name
			golden.Check(t, name+".txt", randomLine.ReplaceAllString(c.render(p, view.Text, false), ""))
			if tt.allFormats {
				golden.Check(t, name+".md", c.render(p, view.Markdown, false))
				golden.Check(t, name+".json", c.render(p, view.JSON, false))
			}
			if got := c.hosts.Runs("contents"); got != tt.reads {
				t.Errorf("%d round trips for file contents, want %d", got, tt.reads)
			}
		})
	}
}

func TestPlanShowsNoSecrets(t *testing.T) {
	c := newReviewedCluster(t, "v1.37.4")
	c.installChart(`{"login": "old-canary", "db": {"password": "old-canary"}}`, "{db: {password: new-canary}}")
	c.edit("kubeletConfig:", `schedulerArgs: {webhook-token: flag-canary}, kubeletConfig:`)
	c.edit("controlPlane: {", "controlPlane: {certSANs: [api.example.com], ")
	secrets := []string{"canary"}
	for _, f := range c.files {
		extra := "\nEnvironment=HTTPS_PROXY=http://jo:canary@proxy:3128 ANYTHING=canary\nExecStart=/bin/a --token=canary\n[host.header]\nAuthorization = \"Basic canary\"\n"
		live := c.hosts.Read("cp-1", f.Path)
		switch filepath.Ext(f.Path) {
		case ".yaml":
			live += "password: canary\n"
		case ".json", ".conflist":
			live = strings.Replace(live, "{", `{"env": [{"name": "ANYTHING", "value": "canary"}],`, 1)
		default:
			live += extra
		}
		c.hosts.Write("cp-1", f.Path, live, 0)
		if f.Secret {
			secrets = append(secrets, regexp.MustCompile(`[A-Za-z0-9+/]{40,}`).FindAllString(string(f.Content), -1)...)
		}
	}
	p := c.plan()
	for _, format := range []view.Format{view.Text, view.JSON, view.Markdown} {
		got := c.render(p, format, true)
		for _, secret := range secrets {
			if i := strings.Index(got, secret); i >= 0 {
				t.Errorf("the %s plan has a secret after %q", format, got[max(0, i-200):i])
			}
		}
		for _, shown := range []string{"HTTPS_PROXY=http://(hidden)@proxy:3128", "--webhook-token", "db.password", "env[0].value", "api.example.com", components.ServiceKeyPath} {
			if !strings.Contains(got, shown) {
				t.Errorf("the %s plan lacks %q", format, shown)
			}
		}
	}
	if c.hosts.Runs("contents") != 1 || len(secrets) < 20 {
		t.Errorf("%d round trips for file contents, %d secrets", c.hosts.Runs("contents"), len(secrets))
	}
}

func TestFirstPlanFitsAScreen(t *testing.T) {
	c := newEmptyHosts(t, "v1.37.4")
	p := c.plan()
	got := c.render(p, view.Text, false)
	head, _, _ := strings.Cut(got, "\nCluster dev: ") // The counts change with every new file.
	golden.Check(t, "testdata/plans/first.txt", head)
	if lines := strings.Count(ansi.Hardwrap(got, 100, true), "\n"); lines > 30 {
		t.Errorf("the plan has %d lines", lines)
	}
	if full := c.render(p, view.Text, true); !strings.Contains(full, "+ create file /etc/systemd/system/kubelet.service\n") {
		t.Errorf("the full plan omits steps:\n%s", full)
	}
}
