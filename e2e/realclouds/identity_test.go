//go:build realclouds

package realclouds

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	typed "k8s.io/client-go/kubernetes/typed/core/v1"

	"clusterctl/e2e/harness"
	"clusterctl/e2e/load"
)

const (
	identityGateway = "10.181.0.1"
	tokenService    = identityGateway + ":18333"
	issuerHost      = "dev-issuer.s3.eu-central-1.amazonaws.com"
)

// serveStaleKeys serves the published keys with a delay just below the spec's keyPropagationDelay, as a cache may.
func serveStaleKeys(t *testing.T, s *simulator) (url string) {
	const lag = 40 // seconds
	var mu sync.Mutex
	history := []string{s.get(t, publishedKeys)}
	t.Cleanup(load.Every(t.Context(), time.Second, func(context.Context) {
		if keys, err := s.call(http.MethodGet, publishedKeys, "", nil); err == nil {
			mu.Lock()
			defer mu.Unlock()
			history = append(history, string(keys))
		}
	}))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		_, _ = io.WriteString(w, history[max(len(history)-lag, 0)])
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// startTokenService runs SeaweedFS's STS with the OIDC provider and the role that clusterctl created in moto.
func startTokenService(t *testing.T, s *simulator) {
	requests, err := s.requests()
	must(t, err)
	var provider, role map[string]string
	for _, r := range requests {
		if r.Action == "CreateOpenIDConnectProvider" {
			provider = r.Params
		} else if r.Action == "CreateRole" && strings.HasSuffix(r.Params["RoleName"], "-pod") {
			role = r.Params
		}
	}
	// SeaweedFS has other names for the claims, and checks a list of audiences only against the provider's client ID.
	trust := strings.NewReplacer(`"`+issuerHost+`:aud":["sts.amazonaws.com"],`, "", issuerHost+":sub", "oidc:sub").Replace(role["AssumeRolePolicyDocument"])
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "iam.json"), fmt.Appendf(nil, `{
		"sts": {"tokenDuration": "1h", "maxSessionLength": "12h", "issuer": "test", "signingKey": %q},
		"providers": [{"name": %q, "type": "oidc", "enabled": true, "config": {"issuer": %q, "clientId": %q, "jwksUri": %q}}],
		"roles": [{"roleName": %q, "roleArn": "arn:aws:iam::123456789012:role/%[6]s", "trustPolicy": %s}]}`,
		base64.StdEncoding.EncodeToString(make([]byte, 32)), "arn:aws:iam::123456789012:oidc-provider/"+issuerHost,
		provider["Url"], provider["ClientIDList.member.1"], serveStaleKeys(t, s), role["RoleName"], trust), 0o600))
	cmd := exec.Command(tool(t, "seaweedfs/bin/weed"), "server", "-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false",
		"-s3", "-s3.ip.bind="+identityGateway, "-s3.port=18333", "-s3.port.iceberg=0", "-s3.iam.config=iam.json")
	cmd.Dir, cmd.Env = dir, []string{"HOME=" + dir}
	start(t, cmd, filepath.Join(s.dir, "seaweedfs.log"))
	harness.Eventually(t, 2*time.Minute, "SeaweedFS responds", func(context.Context) error {
		_, err := (&simulator{url: "http://" + tokenService}).call(http.MethodGet, "/status", "", nil)
		return err
	})
}

// exchangePod knows only where the token service is. It uses the host's network to reach it on loopback.
func exchangePod(account string, args ...string) *corev1.Pod {
	return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{GenerateName: account + "-"}, Spec: corev1.PodSpec{
		ServiceAccountName: account, HostNetwork: true, RestartPolicy: corev1.RestartPolicyNever,
		Containers: []corev1.Container{{Name: "exchange", Image: "registry.example.test/exchange:1", Args: args, Env: []corev1.EnvVar{
			{Name: "AWS_ENDPOINT_URL_STS", Value: "http://127.0.0.1:5001"}, {Name: "AWS_EC2_METADATA_DISABLED", Value: "true"},
		}}},
	}}
}

func awaitLog(t *testing.T, pods typed.PodInterface, name string) string {
	t.Helper()
	var log []byte
	harness.Eventually(t, 2*time.Minute, name+" has a log", func(ctx context.Context) (err error) {
		if log, err = pods.GetLogs(name, &corev1.PodLogOptions{}).DoRaw(ctx); err == nil && len(log) == 0 {
			return errors.New("it is empty")
		}
		return err
	})
	return string(log)
}

// TestWorkloadIdentity also reaches its host through a proxy command.
func TestWorkloadIdentity(t *testing.T) {
	s := startAWS(t) // It is not parallel, because TestAWSCluster uses the same address for its load balancer.
	defer checkAWSRequests(t, s)
	before, c, image := s.account(t).Resources, newCluster(t, s, "aws-identity.yaml", "10.181.0.0/16", bootAWS(s)), t.TempDir()
	build := exec.CommandContext(t.Context(), "go", "build", "-ldflags=-s -w", "-o", image, "./testdata/exchange")
	build.Stderr = t.Output()
	must(t, build.Run())
	pushImage(t, c.images, "exchange", "1", os.DirFS(image), v1.Config{Entrypoint: []string{"/exchange"}})
	c.cli(t, 0, "", "up", "--yes")
	tunnels, err := os.ReadFile(filepath.Join(s.dir, "tunnels"))
	must(t, err)
	wantParts(t, "the proxy command's log", string(tunnels), "dev-cp-1 "+s.instance(t, "dev-cp-1").ID+" eu-central-1a")
	startTokenService(t, s)
	c.cli(t, 0, "", "ssh", "dev-cp-1", "--root", "--", "systemd-run", "--socket-property=ListenStream=127.0.0.1:5001", "/lib/systemd/systemd-socket-proxyd", tokenService)
	c.cli(t, 0, "created", "kubectl", "--", "create", "serviceaccount", "api")

	pods := c.client(t).CoreV1().Pods("default")
	create := func(pod *corev1.Pod) *corev1.Pod {
		created, err := pods.Create(t.Context(), pod, metav1.CreateOptions{})
		must(t, err)
		return created
	}
	resident := create(exchangePod("api", "repeat"))
	wantParts(t, "the first exchange", awaitLog(t, pods, resident.Name), "granted")
	t.Run("AnotherServiceAccountIsRefused", func(t *testing.T) {
		other := exchangePod("default")
		if env := create(other).Spec.Containers[0].Env; len(env) != 2 {
			t.Errorf("it got the variables %v", env)
		}
		other.Spec.Containers, other.Spec.Volumes = resident.Spec.Containers, resident.Spec.Volumes
		wantParts(t, "its exchange with a token of its own", awaitLog(t, pods, create(other).Name), "refused", "AccessDenied")
	})

	names := []string{resident.Name}
	stop := load.Every(t.Context(), 5*time.Second, func(ctx context.Context) { // Only a new pod gets a new token.
		if pod, err := pods.Create(ctx, exchangePod("api"), metav1.CreateOptions{}); err == nil { // The only API server restarts.
			names = append(names, pod.Name)
		}
	})
	c.cli(t, 0, "--drop-previous", "certs rotate", "--service-account-key", "--yes")
	stop()
	var results []string
	for _, name := range append(names, create(exchangePod("api")).Name) {
		results = slices.AppendSeq(results, strings.Lines(awaitLog(t, pods, name)))
	}
	t.Logf("%d exchanges in %d pods", len(results), len(names)+1)
	slices.Sort(results)
	if results = slices.Compact(results); len(results) != 2 || strings.Count(fmt.Sprint(results), "granted") != 2 {
		t.Errorf("want only grants, for two keys: %q", results)
	}

	c.cli(t, 0, "", "certs rotate", "--service-account-key", "--drop-previous", "--immediate", "--yes")
	c.cli(t, 0, s.get(t, publishedKeys), "kubectl", "--", "get", "--raw", "/openid/v1/jwks")
	c.cli(t, 0, "No changes", "plan", "--detailed-exitcode")
	c.cli(t, 0, "dev-cp-1", "status")
	c.cli(t, 0, "", "down", "--yes")
	s.wantResources(t, before)
}
