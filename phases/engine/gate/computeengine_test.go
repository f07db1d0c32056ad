package gate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"clusterctl/e2e/hosttest"
	"clusterctl/provision/spec"
)

func TestComputeEngineCheckUsesTheHostsRouteAndAccount(t *testing.T) {
	const token, advice = "canary-token", "; check the roles of the control plane's service account, and the route to compute.googleapis.com"
	metadata := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Metadata-Flavor") == "Google" {
			_, _ = io.WriteString(w, `{"access_token": "`+token+`", "token_type": "Bearer"}`)
		}
	}))
	defer metadata.Close()
	compute := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer "+token || r.URL.Path != "/compute/v1/projects/granted/zones/a/disks" {
			http.Error(w, `{"error": {"code": 403, "message": "Required 'compute.disks.list' permission"}}`, http.StatusForbidden)
			return
		}
		_, _ = io.WriteString(w, `{"kind": "compute#diskList"}`)
	}))
	defer compute.Close()
	h := hosttest.NewFake("cp-1")
	h.HandleDial(func(ctx context.Context, network, address string) (net.Conn, error) {
		server := map[string]*httptest.Server{"169.254.169.254:80": metadata, "compute.googleapis.com:443": compute}[address]
		if server == nil {
			return nil, errors.New("no route to " + address)
		}
		return new(net.Dialer).DialContext(ctx, network, server.Listener.Addr().String())
	})
	for _, c := range []struct{ project, proxy, noProxy, want string }{
		{project: "granted", want: "<nil>"},
		{project: "denied", want: "HTTP 403 Forbidden: Required 'compute.disks.list' permission" + advice},
		{project: "granted", proxy: "http://proxy.test:3128", want: "no route to proxy.test:3128" + advice},
		{project: "granted", proxy: "http://proxy.test:3128", noProxy: ".googleapis.com", want: "<nil>"},
	} {
		s := spec.Spec{Provider: spec.Provider{GCP: &spec.GCP{Project: c.project, Zones: []string{"a"}}}}
		s.Provider.GCP.APIProxy, s.Host.NoProxy = c.proxy, []string{c.noProxy}
		transport := cloudAPITransport(h, s)
		transport.TLSClientConfig = compute.Client().Transport.(*http.Transport).TLSClientConfig.Clone()
		transport.TLSClientConfig.ServerName = "example.com" // the name in httptest's certificate
		if got := fmt.Sprint(listDisks(t.Context(), transport, s.Provider.GCP)); !strings.HasSuffix(got, c.want) || strings.Contains(got, token) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
