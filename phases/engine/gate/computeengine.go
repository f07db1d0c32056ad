package gate

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"golang.org/x/net/http/httpproxy"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components"
	"clusterctl/components/csi"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/engine"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

const (
	instanceTokenURL = "http://169.254.169.254/computeMetadata/v1/instance/service-accounts/default/token"
	diskListURL      = "https://compute.googleapis.com/compute/v1/projects/%s/zones/%s/disks?maxResults=1"
)

// computeEngineGates require that the Persistent Disk driver can use Compute Engine from a control-plane host. The
// driver's health check makes no such request. Its controller uses the host's network and service account, so a request
// through the host's SSH connection has the same route and permissions.
func computeEngineGates(e *engine.Env, h inventory.Host) []health.Condition {
	s := e.Cluster.Spec
	if s.Spec.Provider.GCP == nil || !s.ChecksCloudStorage() {
		return nil
	}
	if _, pods := connected(e); !pods {
		return nil
	}
	return []health.Condition{{Name: "CSI driver reaches Compute Engine", Host: h.Name, Timeout: addonTimeout, Every: 2 * time.Second,
		Check: func(ctx context.Context) error {
			if err := available(ctx, e, deployment, metav1.NamespaceSystem, csi.PersistentDiskController); err != nil {
				return err
			}
			handle, err := e.Hosts.Get(h.Name)
			if err != nil {
				return err
			}
			return listDisks(ctx, cloudAPITransport(handle, s.Spec), s.Spec.Provider.GCP)
		},
	}}
}

// cloudAPITransport connects from a host, with the proxy settings of the CSI controller.
func cloudAPITransport(h host.Host, s spec.Spec) *http.Transport {
	proxy := (&httpproxy.Config{HTTPSProxy: s.Provider.Cloud().APIProxy, NoProxy: strings.Join(components.CloudAPIDirect(s), ",")}).ProxyFunc()
	return &http.Transport{DialContext: h.Dial, DisableKeepAlives: true, Proxy: func(r *http.Request) (*url.URL, error) { return proxy(r.URL) }}
}

// listDisks sends a read-only request to Compute Engine as the instance's service account.
func listDisks(ctx context.Context, via http.RoundTripper, g *spec.GCP) error {
	token, err := getFromGoogle(ctx, via, instanceTokenURL, http.Header{"Metadata-Flavor": {"Google"}})
	if err != nil {
		return fmt.Errorf("cannot get the token of the instance's service account: %w", err)
	}
	disks := fmt.Sprintf(diskListURL, url.PathEscape(g.Project), url.PathEscape(g.Zones[0]))
	if _, err := getFromGoogle(ctx, via, disks, http.Header{"Authorization": {"Bearer " + token.AccessToken}}); err != nil {
		return remedy.With(fmt.Errorf("cannot list disks: %w", err), remedy.Do("check the roles of the control plane's service account, and the route to compute.googleapis.com"))
	}
	return nil
}

type googleResponse struct {
	AccessToken string `json:"access_token"`
	Error       struct{ Message string }
}

// getFromGoogle follows no redirect. Its error contains only the response's status and error message.
func getFromGoogle(ctx context.Context, via http.RoundTripper, address string, header http.Header) (out googleResponse, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return out, err
	}
	request.Header = header
	response, err := via.RoundTrip(request)
	if err != nil {
		return out, err
	}
	defer func() { _ = response.Body.Close() }()
	err = json.NewDecoder(io.LimitReader(response.Body, 1<<20)).Decode(&out)
	if response.StatusCode != http.StatusOK {
		return out, fmt.Errorf("HTTP %s", strings.TrimSuffix(response.Status+": "+out.Error.Message, ": "))
	}
	return out, err
}
