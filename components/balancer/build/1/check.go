package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"
)

const (
	// checkTimeout is generous, because a busy server that loses its clients passes their load on to the others.
	checkTimeout = 2 * time.Second
	// maxAnswer limits how much of a response is read.
	maxAnswer = 64 << 10
)

// padding makes a check larger than one packet, so that it fails on a path that drops full-size packets.
var padding = strings.Repeat("x", 1600)

// probe sends one check to a backend.
type probe func(ctx context.Context, client *http.Client, address string) result

// checker checks one backend over one connection, because a TLS handshake costs the server more than a check.
type checker struct {
	client *http.Client
	probe  probe
	failed bool // the last check got no response
}

func newChecker(c config, p probe) *checker {
	transport := &http.Transport{
		DialContext:         (&net.Dialer{Timeout: dialTimeout}).DialContext,
		TLSClientConfig:     &tls.Config{RootCAs: c.roots, ServerName: c.ServerName, MinVersion: tls.VersionTLS12},
		TLSHandshakeTimeout: checkTimeout,
	}
	if c.EtcdClientFile != "" {
		transport.Protocols = new(http.Protocols)
		transport.Protocols.SetHTTP2(true)
		transport.TLSClientConfig.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			pair, err := tls.LoadX509KeyPair(c.EtcdClientFile, c.EtcdClientFile) // The host renews it.
			return &pair, err
		}
	}
	// A redirect is an answer, and not 200.
	noRedirect := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &checker{probe: p, client: &http.Client{Timeout: checkTimeout, CheckRedirect: noRedirect, Transport: transport}}
}

func (c *checker) check(ctx context.Context, address string) result {
	if c.failed { // HTTP/2 keeps a connection whose packets are lost.
		c.client.CloseIdleConnections()
	}
	began := time.Now()
	r := c.probe(ctx, c.client, address)
	r.began, r.ended, c.failed = began, time.Now(), errors.Is(r.err, context.DeadlineExceeded)
	return r
}

// exchange sends a request. If it gets no complete response, the result has an error.
func exchange(client *http.Client, request *http.Request) (*http.Response, []byte, result) {
	response, err := client.Do(request)
	if operation, ok := errors.AsType[*net.OpError](err); ok && operation.Op == "dial" {
		return nil, nil, result{verdict: unreachable, err: err}
	}
	if errors.As(err, new(*tls.CertificateVerificationError)) { // Clients may trust a CA that the balancer does not.
		return nil, nil, result{verdict: notReady, err: err}
	}
	if err != nil {
		return nil, nil, result{verdict: stuck, err: err}
	}
	body, err := io.ReadAll(io.LimitReader(response.Body, maxAnswer))
	if err = errors.Join(err, response.Body.Close()); err != nil {
		return nil, nil, result{verdict: stuck, err: err}
	}
	return response, body, result{verdict: ready}
}

// probeAPIServer asks for /readyz. withEtcd is false if the API servers spread their requests over all etcd members, because
// one bad member then fails that check on all of them.
func probeAPIServer(withEtcd bool) probe {
	path := "/readyz?exclude=etcd"
	if !withEtcd {
		path += "&exclude=etcd-readiness"
	}
	return func(ctx context.Context, client *http.Client, address string) result {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+address+path, nil)
		if err != nil {
			return result{verdict: notReady, err: err}
		}
		request.Header.Set("Padding", padding)
		response, body, r := exchange(client, request)
		switch {
		case r.err != nil || response.StatusCode == http.StatusOK:
			return r
		case bytes.Contains(body, []byte("[-]etcd")) && !bytes.Contains(body, []byte("[-]shutdown")):
			return result{verdict: stuck, err: errors.New("the API server cannot read from etcd")}
		}
		return result{verdict: notReady, err: fmt.Errorf("/readyz returned %s", response.Status)}
	}
}
