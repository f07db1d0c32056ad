//go:build soak

package e2e

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/client-go/util/cert"
	"oras.land/oras-go/v2"
	"oras.land/oras-go/v2/content/oci"
	"oras.land/oras-go/v2/registry/remote"

	"clusterctl/components/bundle"
	"clusterctl/e2e/harness"
)

// companySettings are a single sign-on, services that know tokens and rights, and a registry as companies have them, with a
// private authority and a password.
const companySettings = `  authentication:
    jwt:
    - issuer: {url: "https://ISSUER", audiences: [kubernetes], certificateAuthorityPath: corp.crt}
      claimMappings: {username: {claim: email}, groups: {claim: groups}}
    webhook: {configPath: corp.kubeconfig}
  authorization: {webhooks: [{name: corp, configPath: corp.kubeconfig, failurePolicy: Deny}]}
` + companyAccess + `  registries:
  - name: registry.corp.example
    serversOnly: true
    servers: [{url: "https://MIRROR", caPath: corp.crt, credentials: {username: robot, passwordVariable: E2E_REGISTRY_PASSWORD}}]
  runtimeClasses: [{name: second, binaryPath: /usr/local/bin/runc}]
  host: {imageProxy: "http://192.0.2.1:3128"}
`

const companyAccess = "  access: [{role: edit, groups: [k8s-shop], namespaces: [shop]}]\n"

// theirRuntime is a setting of somebody else for containerd.
const theirRuntime = "[plugins.'io.containerd.cri.v1.runtime'.containerd.runtimes.theirs]\nruntime_type = 'io.containerd.runc.v2'\n"

// aCompanysLoginAndRegistry: people log in where they always do, and images come from a mirror behind a password.
func aCompanysLoginAndRegistry(t *testing.T, c *harness.Cluster) {
	near := machineOf(t, c)
	tools := loginTools(t)
	issuer := net.JoinHostPort(near, freePort(t, near))
	company := corporation{dir: filepath.Dir(c.Spec), address: near}
	company.certify(t)
	company.issue(t, tools, issuer)
	judge := company.judge(t)
	mirror := company.mirror(t)
	c.ShellInput(t, addonWorker, "mkdir -p /etc/containerd/conf.d; cat >/etc/containerd/conf.d/theirs.toml", theirRuntime)
	settings := strings.NewReplacer("ISSUER", issuer, "MIRROR", mirror).Replace(companySettings)
	c.Edit(t, "  addons:\n", settings+"  addons:\n")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 3).Says(t, "E2E_REGISTRY_PASSWORD")
	c.Env = append(c.Env, "E2E_REGISTRY_PASSWORD="+mirrorPassword)
	changed := c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	if strings.Contains(changed.Stdout+changed.Stderr, mirrorPassword) {
		t.Error("the registry's password was printed")
	}
	const deaf = "the API server cannot use the "
	if strings.Contains(changed.Stderr, deaf) {
		t.Errorf("provider and webhooks answer, and up says: %s", changed.Stderr)
	}
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)

	team := filepath.Join(tools, "team.kubeconfig")
	text := c.CLI(t, "kubeconfig", c.Spec, "--oidc").Exits(t, 0).Stdout
	if err := os.WriteFile(team, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for user, want := range map[string]string{"jo": "jo@corp.example", "eve": "Unauthorized"} {
		if got := as(t, tools, user, "auth", "whoami"); !strings.Contains(got, want) {
			t.Errorf("%s is %s", user, got)
		}
	}
	if got := as(t, tools, "jo", "auth", "can-i", "create", "pods", "--namespace", "shop"); got != "yes" {
		t.Errorf("jo may create pods in the namespace of her group: %s", got)
	}
	if got := as(t, tools, "jo", "auth", "can-i", "create", "pods"); !strings.HasPrefix(got, "no") {
		t.Errorf("and elsewhere: %s", got)
	}
	for what, want := range map[string]string{"list": "yes", "delete": "no"} {
		if got := as(t, tools, "robot", "--token="+robotToken, "auth", "can-i", what, "nodes"); !strings.HasSuffix(got, want) {
			t.Errorf("the company's service says whether its robot may %s nodes: %s", what, got)
		}
	}
	c.Kubectl(t, "run", "mirrored", "--image=registry.corp.example/team/testpod:1", "--image-pull-policy=Always", "--namespace", "shop",
		`--overrides={"spec": {"runtimeClassName": "second"}}`)
	c.Kubectl(t, "wait", "--for=condition=Ready", "pod/mirrored", "--namespace", "shop", "--timeout=60s")

	containerd := "systemctl show --property MainPID --value containerd; crictl info | grep -c '\"theirs\"'"
	before := c.Shell(t, addonWorker, containerd)
	c.Edit(t, companyAccess, "")
	c.Edit(t, "serversOnly: true", "serversOnly: false")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	if got := as(t, tools, "jo", "auth", "whoami"); !strings.Contains(got, "jo@corp.example") {
		t.Errorf("without the right of her group jo is %s", got)
	}
	if got := as(t, tools, "jo", "auth", "can-i", "create", "pods", "--namespace", "shop"); !strings.HasPrefix(got, "no") {
		t.Errorf("and may create pods there still: %s", got)
	}
	if got := c.Shell(t, addonWorker, containerd); got != before {
		t.Errorf("containerd and the settings of others, before and after those of a registry changed: %q, %q", before, got)
	}
	_ = judge.Close()
	c.CLI(t, "doctor", c.Spec).Says(t, deaf+"authentication webhook", deaf+"authorization webhook corp")
	c.Kubectl(t, "get", "pods", "--namespace", "never-asked") // it is not asked about the cluster's own administrators

	c.Edit(t, strings.NewReplacer(companyAccess, "", "serversOnly: true", "serversOnly: false").Replace(settings), "")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	if got := as(t, tools, "jo", "auth", "whoami"); !strings.Contains(got, "Unauthorized") {
		t.Errorf("without the issuer jo is %s", got)
	}
	if got := c.Shell(t, addonWorker, "ls /etc/containerd/certs.d"); got != "" {
		t.Errorf("settings of registries that the spec does not have: %s", got)
	}
	c.Kubectl(t, "delete", "pod", "mirrored", "--namespace", "shop", "--now")
}

// machineOf is this machine's address in the network of a cluster's hosts.
func machineOf(t *testing.T, c *harness.Cluster) string {
	t.Helper()
	return strings.Fields(c.Shell(t, addonPlane, "ip route show default"))[2]
}

func freePort(t *testing.T, address string) string {
	t.Helper()
	l, err := net.Listen("tcp", net.JoinHostPort(address, "0"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	return port
}

// loginTools is a directory with kubectl, its plugin for logins, a browser and an OpenID provider.
func loginTools(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for program, from := range map[string]string{"issuer": ".", "kubectl-oidc_login": "github.com/int128/kubelogin"} {
		build := exec.CommandContext(t.Context(), "go", "build", "-o", filepath.Join(dir, program), from)
		build.Dir = "standin/issuer"
		if out, err := build.CombinedOutput(); err != nil {
			t.Fatalf("build %s: %v\n%s", program, err, out)
		}
	}
	b, err := bundle.Open(filepath.Join(harness.Paths.Cache, "bundles"), harness.KubernetesVersion, "linux", "amd64")
	if err != nil {
		t.Fatal(err)
	}
	kubernetes, _ := b.Artifact("kubernetes")
	for link, target := range map[string]string{"kubectl": b.Path(kubernetes), "xdg-open": filepath.Join(dir, "issuer")} {
		if err := os.Symlink(target, filepath.Join(dir, link)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// as runs kubectl as somebody who logs in with a browser, and returns what it says.
func as(t *testing.T, tools, user string, args ...string) string {
	t.Helper()
	c := exec.CommandContext(t.Context(), filepath.Join(tools, "kubectl"), append([]string{"--kubeconfig=" + filepath.Join(tools, "team.kubeconfig")}, args...)...)
	c.Env = append(c.Environ(), "PATH="+tools+":"+os.Getenv("PATH"), "HOME="+filepath.Join(tools, user), "LOGIN="+user)
	out, _ := c.CombinedOutput() // a refusal is an answer
	return strings.TrimSpace(string(out))
}

// corporation is what a company has in its network.
type corporation struct {
	dir     string // where the spec is
	address string
	pair    [2]string // files of the certificate and the key
}

func (c *corporation) certify(t *testing.T) {
	t.Helper()
	certificate, key, err := cert.GenerateSelfSignedCertKey("corp.example", []net.IP{net.ParseIP(c.address)}, nil)
	if err != nil {
		t.Fatal(err)
	}
	c.pair = [2]string{filepath.Join(c.dir, "corp.crt"), filepath.Join(t.TempDir(), "corp.key")}
	for i, text := range [][]byte{certificate, key} {
		if err := os.WriteFile(c.pair[i], text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// issue starts the provider; it ends with the test.
func (c *corporation) issue(t *testing.T, tools, address string) {
	t.Helper()
	provider := exec.CommandContext(t.Context(), filepath.Join(tools, "issuer"), address, c.pair[0], c.pair[1])
	provider.Stderr = os.Stderr
	if err := provider.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = provider.Wait() }) // it was killed
	harness.Eventually(t, 10*time.Second, "the issuer listens", func(ctx context.Context) error {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
		if err == nil {
			err = conn.Close()
		}
		return err
	})
}

const robotToken = "t0ken-of-the-robot"

// judge knows a robot by its token, and that it may list nodes and change none. Of everybody else it says nothing. Beside the
// spec it leaves the kubeconfig by which API servers find it.
func (c *corporation) judge(t *testing.T) io.Closer {
	t.Helper()
	server, at := c.serve(t, func(w http.ResponseWriter, r *http.Request) {
		var review struct {
			APIVersion string `json:"apiVersion"`
			Kind       string `json:"kind"`
			Spec       struct {
				Token              string                             `json:"token"`
				User               string                             `json:"user"`
				ResourceAttributes authorizationv1.ResourceAttributes `json:"resourceAttributes"`
			} `json:"spec"`
		}
		if err := json.NewDecoder(r.Body).Decode(&review); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		const robot = "robot@corp.example"
		status, asked := map[string]any{}, review.Spec
		switch {
		case asked.Token == robotToken:
			status = map[string]any{"authenticated": true, "user": map[string]any{"username": robot}}
		case asked.User == robot && asked.ResourceAttributes.Resource == "nodes":
			status = map[string]any{"allowed": asked.ResourceAttributes.Verb == "list", "denied": asked.ResourceAttributes.Verb != "list"}
		}
		_ = json.NewEncoder(w).Encode(map[string]any{"apiVersion": review.APIVersion, "kind": review.Kind, "status": status})
	})
	authority, err := os.ReadFile(c.pair[0])
	if err != nil {
		t.Fatal(err)
	}
	text := fmt.Sprintf("apiVersion: v1\nkind: Config\nclusters: [{name: corp, cluster: {server: 'https://%s', certificate-authority-data: %s}}]\n"+
		"contexts: [{name: corp, context: {cluster: corp}}]\ncurrent-context: corp\n", at, base64.StdEncoding.EncodeToString(authority))
	if err := os.WriteFile(filepath.Join(c.dir, "corp.kubeconfig"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return server
}

const mirrorPassword = "s3cret-of-the-mirror"

// mirror serves the test's image to who knows the password, and returns its address.
func (c *corporation) mirror(t *testing.T) string {
	t.Helper()
	images := registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	open := httptest.NewServer(images) // this is how the image comes in
	t.Cleanup(open.Close)
	image, err := harness.TestPodImage()
	if err != nil {
		t.Fatal(err)
	}
	push(t, image, strings.TrimPrefix(open.URL, "http://"))
	_, at := c.serve(t, func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); user != "robot" || password != mirrorPassword {
			w.Header().Set("WWW-Authenticate", `Basic realm="mirror"`)
			http.Error(w, fmt.Sprintf("who is %q?", user), http.StatusUnauthorized)
			return
		}
		images.ServeHTTP(w, r)
	})
	return at
}

// serve answers at an address of the company, with its certificate, until it is closed or the test ends.
func (c *corporation) serve(t *testing.T, answer http.HandlerFunc) (server io.Closer, address string) {
	t.Helper()
	l, err := net.Listen("tcp", net.JoinHostPort(c.address, "0"))
	if err != nil {
		t.Fatal(err)
	}
	s := &http.Server{Handler: answer}
	go func() { _ = s.ServeTLS(l, c.pair[0], c.pair[1]) }()
	t.Cleanup(func() { _ = s.Close() })
	return s, l.Addr().String()
}

func push(t *testing.T, image v1.Image, registry string) {
	t.Helper()
	dir := t.TempDir()
	images, err := layout.Write(dir, empty.Index)
	if err == nil {
		err = images.AppendImage(image, layout.WithAnnotations(map[string]string{"org.opencontainers.image.ref.name": "1"}))
	}
	if err != nil {
		t.Fatal(err)
	}
	from, err := oci.New(dir)
	if err != nil {
		t.Fatal(err)
	}
	to, err := remote.NewRepository(registry + "/team/testpod")
	if err != nil {
		t.Fatal(err)
	}
	to.PlainHTTP = true
	if _, err := oras.Copy(t.Context(), from, "1", to, "1", oras.DefaultCopyOptions); err != nil {
		t.Fatal(err)
	}
}
