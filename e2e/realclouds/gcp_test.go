//go:build realclouds

package realclouds

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"clusterctl/e2e/apicheck"
	"clusterctl/provision/cloud/gcp"
	"clusterctl/provision/event"
	"clusterctl/provision/spec"
)

func startGCP(t *testing.T) *simulator {
	t.Helper()
	s := startSimulator(t, "gcp")
	s.installPlugin(t, "gcp", gcp.Version, "google", gcp.Types(), gcp.Functions())
	s.env = append(s.env, "GOOGLE_OAUTH_ACCESS_TOKEN=test", "GCE_METADATA_HOST="+strings.TrimPrefix(s.url, "http://"), "HTTPS_PROXY="+s.url,
		"GOOGLE_COMPUTE_CUSTOM_ENDPOINT="+s.url+"/compute/v1/")
	for _, api := range []string{"IAM", "IAM_BETA", "RESOURCE_MANAGER", "DNS"} {
		s.env = append(s.env, "GOOGLE_"+api+"_CUSTOM_ENDPOINT="+s.url+"/v1/")
	}
	return s
}

// checkGCPRequests checks every request against the discovery documents, and against the roles of the control plane. It
// returns the permissions that the operator needs in the project.
func checkGCPRequests(t *testing.T, s *simulator) (permissions []string) {
	requests, err := s.requests()
	must(t, err)
	t.Logf("checking %d requests", len(requests))
	var problems []string
	granted := controlPlaneRoles(t, requests)
	for _, api := range []string{"compute", "iam", "cloudresourcemanager", "dns"} {
		discovery := apicheck.LoadGCP(t, "../..", api)
		requests = slices.DeleteFunc(requests, func(r request) bool {
			method, found := discovery.Find(r.Method, r.Path)
			if !found {
				return false
			}
			problems = append(problems, discovery.CheckRequest(method, r.Body)...)
			for _, permission := range requiredPermissions(t, method, r) {
				switch {
				case r.Caller == "operator" && api != "dns": // roles/dns.admin is granted separately
					permissions = append(permissions, permission)
				case r.Caller != "operator" && !slices.Contains(granted[r.Caller], permission):
					problems = append(problems, "the role "+r.Caller+" lacks "+permission)
				}
			}
			return true
		})
	}
	for _, r := range requests {
		problems = append(problems, "unknown method: "+r.Method+" "+r.Path)
	}
	// The provider sends this field of its own with every Cloud NAT.
	report(t, slices.DeleteFunc(problems, func(p string) bool { return p == "compute.routers.patch.nats[].initialNatIps: unknown field" }))
	return permissions
}

// serviceAccountKey returns a made-up key, which an SDK uses instead of the metadata server.
func serviceAccountKey(t *testing.T, simulatorURL string) []byte {
	t.Helper()
	private, err := rsa.GenerateKey(rand.Reader, 2048)
	must(t, err)
	key, err := json.Marshal(map[string]string{
		"type": "service_account", "client_email": "test@example.test", "token_uri": simulatorURL + "/token",
		"private_key": string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(private)})),
	})
	must(t, err)
	return key
}

func startPersistentDiskDriver(t *testing.T, s *simulator, c *spec.Cluster) csiDriver {
	t.Helper()
	key, config := filepath.Join(s.dir, "key.json"), filepath.Join(s.dir, "driver.conf")
	must(t, os.WriteFile(key, serviceAccountKey(t, s.url), 0o600))
	must(t, os.WriteFile(config, []byte("[global]\nproject-id = my-project\nzone = europe-west3-a\n"), 0o600)) // instead of the metadata server
	env := []string{"GOOGLE_APPLICATION_CREDENTIALS=" + key, "GCE_METADATA_HOST=" + strings.TrimPrefix(s.url, "http://")}
	return startCSIDriver(t, s, c, "Deployment", "gce-pd-csi-driver", env, "--cloud-config="+config, "--compute-endpoint="+s.url)
}

func TestGCP(t *testing.T) {
	t.Parallel()
	var permissions []string
	for _, scenario := range []func(*testing.T, *simulator){gcpLifecycle, gcpExistingNetwork} {
		s := startGCP(t)
		scenario(t, s)
		permissions = append(permissions, checkGCPRequests(t, s)...)
	}
	checkGCPRole(t, permissions)
}

func gcpLifecycle(t *testing.T, s *simulator) {
	i := newInfrastructure(t, s, newSpec(t, s.dir, "gcp.yaml"))
	i.converge(t)
	s.wantRecord(t, "api.example.test.")
	const changes, foreign = "/projects/my-project/managedZones/example/changes", `[{"name": "www.example.test.", "type": "A", "ttl": 60, "rrdatas": ["192.0.2.1"]}]`
	_, err := s.call(http.MethodPost, changes, `{"additions": `+foreign+`}`, nil)
	must(t, err)
	i.refuses(t, "api.example.test", "www.example.test", "already has an A record")
	_, err = s.call(http.MethodPost, changes, `{"deletions": `+foreign+`}`, nil)
	must(t, err)
	i.refuses(t, "internalAPI: false", "internalAPI: true", "dev-api")
	i.refuses(t, "10.9.100.0/24", "203.0.113.0/24", "lock you out")

	t.Log("changed label, larger etcd disk, stopped bastion, reclaimed spot worker")
	const instances = "/projects/my-project/zones/europe-west3-a/instances/"
	controlPlane := s.instance(t, "dev-cp-1")
	_, err = s.call(http.MethodPost, instances+"dev-bastion/stop", "", nil)
	must(t, err)
	_, err = s.call(http.MethodDelete, instances+"dev-web-1", "", nil)
	must(t, err)
	i.edit(t, "environment: test", "environment: prod", "sizeGiB: 20", "sizeGiB: 40")
	node := csiNode{"dev-cp-1", instances[1:] + "dev-cp-1", "topology.gke.io/zone", "europe-west3-a"}
	// An update reads the attached volume into the state.
	startPersistentDiskDriver(t, s, i.load(t)).useVolume(t, node, "hyperdisk-balanced", func() { i.converge(t) })
	for _, name := range []string{"dev-bastion", "dev-cp-1", "dev-web-1"} {
		if got := s.instance(t, name); got.State != "RUNNING" || got.Tags["environment"] != "prod" {
			t.Errorf("%s: %+v", name, got)
		}
	}
	if s.instance(t, "dev-cp-1").ID != controlPlane.ID {
		t.Error("the control-plane host was replaced")
	}
	must(t, i.Destroy(t.Context(), i.load(t), event.Discard))
	s.wantResources(t, []string{})
}

func gcpExistingNetwork(t *testing.T, s *simulator) {
	newInfrastructure(t, s, newSpec(t, s.dir, "gcp.yaml",
		"{nat: auto}", "{name: shared, subnetwork: hosts, hostCIDR: 10.20.4.0/24}", "internalAPI: false", "internalAPI: true",
		"roles: [roles/artifactregistry.reader]", "serviceAccount: workers@my-project.iam.gserviceaccount.com")).converge(t)
}
