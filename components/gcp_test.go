package components_test

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"

	credentialproviderv1 "k8s.io/kubelet/pkg/apis/credentialprovider/v1"

	"clusterctl/components/kubernetes"
	"clusterctl/components/resource"
	"clusterctl/e2e/testenv"
	"clusterctl/provision/inventory"
)

func TestGCPControllerImageFollowsTheKubernetesVersion(t *testing.T) {
	n := inCloud(t, gcpProvider+", cloudController: {}", inventory.Place{})[0]
	for version, tag := range map[string]string{"v1.35.4": "v35.0.0", "v1.36.8": "v36.0.7", "v1.37.4": "v36.0.7", "v1.38.0": "v37.0.1"} {
		n.Spec.Spec.Kubernetes.Version = version
		if !strings.Contains(yamls(t, n), "image: registry.k8s.io/cloud-provider-gcp/cloud-controller-manager:"+tag+"\n") {
			t.Errorf("Kubernetes %s does not get %s", version, tag)
		}
	}
}

func TestGCPControlPlanesAreNoLoadBalancerBackends(t *testing.T) {
	for provider, want := range map[string][]bool{gcpProvider + ", cloudController: {}": {true, false}, gcpProvider: {false, false}} {
		for i, n := range inCloud(t, provider, inventory.Place{}) {
			if _, excluded := kubernetes.NodeLabels(n)["node.kubernetes.io/exclude-from-external-load-balancers"]; excluded != want[i] {
				t.Errorf("%s: %s is excluded: %v", provider, n.Host.Name, excluded)
			}
		}
	}
}

func TestAWSControlPlanesLeaveLoadBalancers(t *testing.T) {
	n := inCloud(t, awsProvider+"}", awsPlace())[0]
	if _, excluded := kubernetes.NodeLabels(n)["node.kubernetes.io/exclude-from-external-load-balancers"]; !excluded {
		t.Error("the control plane is a backend")
	}
}

func TestArtifactRegistryProviderReturnsTheInstanceToken(t *testing.T) {
	testenv.Commands(t, "curl")
	n := inCloud(t, gcpProvider+", artifactRegistry: true", inventory.Place{})[1]
	resources, err := kubernetes.Kubelet{}.Resources(n)
	i := slices.IndexFunc(resources, func(r resource.Resource) bool { return path.Base(r.Key().Name) == "artifact-registry" })
	if err != nil || i < 0 {
		t.Fatalf("no credential provider: %v", err)
	}
	script := resources[i].(resource.File)
	if args := kubernetes.KubeletArgs(n); !slices.Contains(args, "--image-credential-provider-bin-dir="+path.Dir(script.Path)) {
		t.Errorf("kubelet arguments: %q", args)
	}
	for response, want := range map[string]string{`{"access_token":"ya29.a-b_c","expires_in":3599,"token_type":"Bearer"}`: "ya29.a-b_c", `{}`: ""} {
		metadata := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("Metadata-Flavor") == "Google" && r.URL.Path == "/computeMetadata/v1/instance/service-accounts/default/token" {
				_, _ = io.WriteString(w, response)
			}
		}))
		cmd := exec.CommandContext(t.Context(), "sh", "-c", string(script.Content))
		cmd.Env = append(os.Environ(), "GCE_METADATA_HOST="+metadata.Listener.Addr().String())
		out, err := cmd.Output()
		metadata.Close()
		if (err != nil) != (want == "") {
			t.Fatalf("response %s: error %v", response, err)
		}
		var got credentialproviderv1.CredentialProviderResponse
		if want != "" && (json.Unmarshal(out, &got) != nil || got.Auth["*.pkg.dev"] != credentialproviderv1.AuthConfig{Username: "oauth2accesstoken", Password: want}) {
			t.Errorf("response %s: printed %s", response, out)
		}
	}
}
