//go:build realclouds

package realclouds

import (
	_ "embed"
	"os"
	"slices"
	"testing"
	"testing/fstest"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

//go:embed testdata/boot-gcp.sh
var gcpBootScript string

func bootGCP(i instance) (string, []string, []byte, error) {
	return gcpBootScript, []string{"SSH_KEYS=" + i.Metadata["ssh-keys"]}, []byte(i.Metadata["startup-script"]), nil
}

// pushGCEController publishes Google's provider code under the name of the default image. The image names the stub, and
// a zone that has no node: the controller must manage the whole region.
func pushGCEController(t *testing.T, c cluster) {
	t.Helper()
	const stub = "127.0.0.1:5000" // see boot.sh
	binary, err := os.ReadFile(tool(t, "drivers/gce"))
	must(t, err)
	root := fstest.MapFS{"gce": {Data: binary, Mode: 0o755}, "key.json": {Data: serviceAccountKey(t, "http://"+stub), Mode: 0o644}}
	pushImage(t, c.images, "cloud-provider-gcp/cloud-controller-manager", "v36.0.7", root, v1.Config{Entrypoint: []string{"/gce"}, Env: []string{
		"GOOGLE_APPLICATION_CREDENTIALS=/key.json", "GCE_METADATA_HOST=" + stub,
		"GCE_CONFIG=api-endpoint = http://" + stub + "/compute/v1/\nlocal-zone = europe-west3-c\ntoken-url = nil\n",
	}})
}

// TestGCPCluster takes a cluster through its life with the CLI and Google's load balancer code, which runs in the
// DaemonSet of clusterctl.
func TestGCPCluster(t *testing.T) {
	t.Parallel()
	s := startGCP(t)
	defer func() {
		documented := readRole(t, "../../docs/gcp-role.yaml")
		if missing := slices.DeleteFunc(checkGCPRequests(t, s), func(p string) bool { return slices.Contains(documented, p) }); len(missing) > 0 {
			t.Errorf("gcp-role.yaml lacks %v", missing)
		}
	}()
	c := newCluster(t, s, "gcp-cluster.yaml", "10.89.60.0/24", bootGCP)
	pushGCEController(t, c)
	c.cli(t, 0, "", "up", "--yes")
	c.ready(t, "clgcp-cp-1", "clgcp-web-1")
	c.cli(t, 0, "it's clgcp-web-1", "ssh", "clgcp-web-1", "--", "cat", "/etc/from-user-data")
	c.cli(t, 0, "service/demo created", "kubectl", "--", "apply", "--dry-run=server", "--warnings-as-errors", "-f", "../../docs/cloud-demo.yaml")
	t.Run("Services", func(t *testing.T) {
		c.expose(t, "external", nil)
		c.expose(t, "internal", map[string]string{"networking.gke.io/load-balancer-type": "Internal"})
		c.wantBackends(t, 2, "clgcp-web-1")
	})
	t.Run("ReplaceOutdated", func(t *testing.T) {
		controlPlane := s.instance(t, "clgcp-cp-1")
		c.edit(t, "e2-standard-2", "e2-standard-4")
		c.cli(t, 0, "", "replace", "--outdated", "--yes")
		c.cli(t, 0, "clgcp-web-1=e2-standard-4;", "kubectl", "--", "get", "nodes",
			`--output=jsonpath={range .items[*]}{.metadata.name}={.metadata.labels.node\.kubernetes\.io/instance-type};{end}`)
		if instances := s.account(t).Instances; len(instances) != 3 || s.instance(t, "clgcp-cp-1").ID != controlPlane.ID {
			t.Errorf("want the bastion, one worker and the same control plane, got %v", instances)
		}
		c.wantBackends(t, 2, "clgcp-web-1")
		c.cli(t, 0, "No changes", "plan", "--detailed-exitcode")
	})
	c.cli(t, 0, "", "down", "--yes")
	s.wantResources(t, []string{})
}
