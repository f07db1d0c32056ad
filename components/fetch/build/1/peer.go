package main

import (
	"context"
	"crypto/subtle"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"
)

// peerName is the name in the certificate that all hosts of one run share.
const peerName = "clusterctl-fetch"

// lease ends a server whose SSH connection was lost without notice. Any input renews it.
const lease = 30 * time.Second

// offer describes what a host serves to its peers.
type offer struct {
	Address       string            `json:"address"`
	Certificate   string            `json:"certificate"` // PEM
	Key           string            `json:"key"`         // PEM
	Authorization string            `json:"authorization"`
	Paths         map[string]string `json:"paths"` // by SHA-256
}

// serve prints its address and runs until the heartbeat ends or stalls.
func (o offer) serve(ctx context.Context, heartbeat io.Reader) error {
	if o.Authorization == "" {
		return errors.New("a token is required")
	}
	pair, err := tls.X509KeyPair([]byte(o.Certificate), []byte(o.Key))
	if err != nil {
		return err
	}
	listener, err := tls.Listen("tcp", o.Address, &tls.Config{Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS13})
	if err != nil {
		return err
	}
	server := &http.Server{Handler: o, ReadHeaderTimeout: headerTimeout, IdleTimeout: headerTimeout}
	stop := func() { _ = server.Close() }
	context.AfterFunc(ctx, stop)
	go func() {
		_, _ = io.Copy(alive{time.AfterFunc(lease, stop), lease}, heartbeat)
		stop()
	}()
	fmt.Println(listener.Addr())
	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

func (o offer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if subtle.ConstantTimeCompare([]byte(r.Header.Get("Authorization")), []byte(o.Authorization)) != 1 {
		w.WriteHeader(http.StatusUnauthorized)
		return
	}
	content, err := os.Open(o.Paths[strings.TrimPrefix(r.URL.Path, "/")]) // an unlisted digest has no path
	if err != nil {
		w.WriteHeader(http.StatusNotFound)
		return
	}
	defer func() { _ = content.Close() }()
	_, _ = io.Copy(w, content) // the receiver verifies the size and digest
}

// copyFromPeer trusts only the order's certificate, and stops at the first failure.
func (o order) copyFromPeer(ctx context.Context, done func(path string)) error {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(o.CA))
	client := &http.Client{
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			DialContext: (&net.Dialer{Timeout: dialTimeout}).DialContext, TLSHandshakeTimeout: dialTimeout, ResponseHeaderTimeout: headerTimeout,
			TLSClientConfig: &tls.Config{RootCAs: roots, ServerName: peerName, MinVersion: tls.VersionTLS13},
		},
	}
	for _, f := range o.Files {
		if err := f.install(ctx, client, o.Authorization); err != nil {
			if request, ok := errors.AsType[*url.Error](err); ok {
				return request.Err
			}
			return fmt.Errorf("%s: %w", f.Path, err)
		}
		done(f.Path)
	}
	return nil
}
