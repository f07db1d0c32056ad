//go:build soak

package e2e

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/client-go/util/cert"
)

// startAuditWebhook serves a webhook on address. It sets received when an event names the pod "packed".
func startAuditWebhook(t *testing.T, address string, received *atomic.Bool) (url string, ca []byte) {
	t.Helper()
	ca, key, err := cert.GenerateSelfSignedCertKey(address, nil, nil)
	pair, invalid := tls.X509KeyPair(ca, key)
	listener, busy := new(net.ListenConfig).Listen(t.Context(), "tcp", address+":0")
	if err := errors.Join(err, invalid, busy); err != nil {
		t.Fatal(err)
	}
	server := &httptest.Server{Listener: listener, TLS: &tls.Config{Certificates: []tls.Certificate{pair}}, Config: &http.Server{
		ReadHeaderTimeout: time.Minute,
		Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			if events, _ := io.ReadAll(r.Body); strings.Contains(string(events), `"name":"packed"`) {
				received.Store(true)
			}
		}),
	}}
	server.StartTLS()
	t.Cleanup(server.Close)
	return server.URL, ca
}
