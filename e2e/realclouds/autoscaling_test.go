//go:build realclouds

package realclouds

import (
	"encoding/json"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"clusterctl/components/autoscaler"
	"clusterctl/components/autoscaler/scaling"
	"clusterctl/components/bundle"
	"clusterctl/e2e/apicheck"
	"clusterctl/provision"
	"clusterctl/provision/event"
)

// switchesMachines creates a pool of two, and has the bundle's autoscaler stop and start the second host.
func switchesMachines(t *testing.T, s *simulator, provider, stopped string, env ...string) infrastructure {
	f := &specFile{filepath.Join(s.dir, "cluster.yaml"), `{apiVersion: clusterctl/v1alpha1, kind: Cluster, metadata: {name: dev}, spec: {kubernetes: {version: v1.38.0},
  controlPlane: {replicas: 1}, workers: [{name: burst, autoscaling: {min: 1, max: 2}}], provider: {` + provider + `, user: root, access: {ssh: private, sshFrom: [198.51.100.0/24]}}}}}`}
	f.edit(t)
	i := newInfrastructure(t, s, f)
	switchesMachine(t, s, i, "dev-burst-1", "dev-burst-2", stopped, env...)
	return i
}

// switchesMachine requires an empty plan while one host is on standby.
func switchesMachine(t *testing.T, s *simulator, i infrastructure, fixed, standby, stopped string, env ...string) {
	inv, err := i.Ensure(t.Context(), i.load(t), event.Discard)
	must(t, err)
	config, path := autoscaler.Config(i.load(t), inv), filepath.Join(s.dir, "autoscaler.json")
	if config.GCP != nil {
		config.GCP.Endpoint = s.url
	}
	text, err := json.Marshal(config)
	must(t, err)
	must(t, os.WriteFile(path, text, 0o600))
	b, err := bundle.Open(filepath.Join(apicheck.CacheDir(t), "bundles"), "v1.38.0", "linux", "amd64")
	must(t, err)
	binary, _ := b.Artifact(scaling.Name)
	set := func(flag, want string) {
		cmd := exec.CommandContext(t.Context(), b.Path(binary), "--config", path, flag, standby)
		cmd.Env = slices.Concat(s.env, env)
		out, err := cmd.CombinedOutput()
		if got := strings.ToLower(s.instance(t, fixed).State + " " + s.instance(t, standby).State); err != nil || got != "running "+want {
			t.Fatalf("%s: the hosts are %s; %v: %s", flag, got, err, out)
		}
	}
	set("--stop", stopped)
	changes, err := i.Preview(t.Context(), i.load(t))
	if slices.ContainsFunc(changes, func(c provision.Change) bool { return c.Verb != provision.Keep }) || err != nil {
		t.Errorf("the plan with a standby host is %v, error %v", changes, err)
	}
	set("--start", "running")
}

func TestAWSAutoscaling(t *testing.T) {
	t.Parallel()
	s := startAWS(t)
	switchesMachines(t, s, "aws: {region: eu-central-1, zones: [eu-central-1a]", "stopped", "AWS_ACCESS_KEY_ID=controlplane")
	checkAWSRequests(t, s)
	for _, host := range s.account(t).Instances {
		if _, tagged := host.Tags["clusterctl/autoscaled"]; tagged != (host.Tags["Name"] == "dev-burst-2") {
			t.Errorf("an instance has the tags %v", host.Tags)
		}
	}
}

func TestGCPAutoscaling(t *testing.T) {
	t.Parallel()
	s := startGCP(t)
	i := switchesMachines(t, s, "gcp: {project: my-project, region: europe-west3, zones: [europe-west3-a]", "terminated")
	granted := func(host string) bool {
		return strings.Contains(s.get(t, "/projects/my-project/zones/europe-west3-a/instances/"+host+"/getIamPolicy"), "dev-cp@")
	}
	policy, err := s.call(http.MethodPost, "/projects/my-project:getIamPolicy", "", nil)
	if must(t, err); granted("dev-burst-1") || !granted("dev-burst-2") || strings.Contains(string(policy), "condition") {
		t.Errorf("the role is not bound on the autoscaled instance alone; the project's policy is %s", policy)
	}
	i.edit(t, "min: 1", "min: 0")
	if i.converge(t); !granted("dev-burst-1") {
		t.Error("the role is not bound on the second instance")
	}
	_, err = s.call(http.MethodPost, "/projects/my-project/zones/europe-west3-a/instances/dev-burst-2/setIamPolicy", `{"policy": {"etag": "AA=="}}`, nil)
	if must(t, err); granted("dev-burst-2") {
		t.Fatal("the test could not delete the binding")
	}
	if i.converge(t); !granted("dev-burst-2") {
		t.Error("up did not repair the deleted binding")
	}
	checkGCPRequests(t, s)
}
