//go:build realclouds

package realclouds

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"clusterctl/e2e/apicheck"
	"clusterctl/provision/cloud/gcp"
	"clusterctl/provision/event"
)

func startGCP(t *testing.T) *simulator {
	t.Helper()
	s := startSimulator(t, "gcp")
	s.installPlugin(t, "gcp", gcp.Version, "google", gcp.Types(), gcp.Functions())
	s.env = append(s.env, "GOOGLE_OAUTH_ACCESS_TOKEN=test", "GCE_METADATA_HOST="+strings.TrimPrefix(s.url, "http://"), "HTTPS_PROXY="+s.url,
		"GOOGLE_COMPUTE_CUSTOM_ENDPOINT="+s.url+"/compute/v1/")
	for _, api := range []string{"IAM", "IAM_BETA", "RESOURCE_MANAGER"} {
		s.env = append(s.env, "GOOGLE_"+api+"_CUSTOM_ENDPOINT="+s.url+"/v1/")
	}
	return s
}

// checkGCPRequests checks every request against the discovery documents, and returns the permissions that they need.
func checkGCPRequests(t *testing.T, s *simulator) (permissions []string) {
	requests, err := s.requests()
	must(t, err)
	t.Logf("checking %d requests", len(requests))
	var problems []string
	for _, api := range []string{"compute", "iam", "cloudresourcemanager"} {
		discovery := apicheck.LoadGCP(t, "../..", api)
		requests = slices.DeleteFunc(requests, func(r request) bool {
			method, found := discovery.Find(r.Method, r.Path)
			if found {
				problems = append(problems, discovery.CheckRequest(method, r.Body)...)
				permissions = append(permissions, requiredPermissions(t, method, r)...)
			}
			return found
		})
	}
	for _, r := range requests {
		problems = append(problems, "unknown method: "+r.Method+" "+r.Path)
	}
	// The provider sends this field of its own with every Cloud NAT.
	report(t, slices.DeleteFunc(problems, func(p string) bool { return p == "compute.routers.patch.nats[].initialNatIps: unknown field" }))
	return permissions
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
	i.refuses(t, "internalAPI: false", "internalAPI: true", "dev-api")
	i.refuses(t, "198.51.100.0/24", "203.0.113.0/24", "lock you out")

	t.Log("changed label, larger etcd disk, stopped bastion, reclaimed spot worker")
	const instances = "/projects/my-project/zones/europe-west3-a/instances/"
	controlPlane := s.instance(t, "dev-cp-1")
	_, err := s.call(http.MethodPost, instances+"dev-bastion/stop", "", nil)
	must(t, err)
	_, err = s.call(http.MethodDelete, instances+"dev-web-1", "", nil)
	must(t, err)
	i.edit(t, "environment: test", "environment: prod", "sizeGiB: 20", "sizeGiB: 40")
	i.converge(t)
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
