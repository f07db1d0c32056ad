package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/klauspost/compress/zstd"
)

// file is one file, and where it is.
type file struct {
	URL    string      `json:"url"`
	Zstd   bool        `json:"zstd"` // it is compressed there
	Path   string      `json:"path"`
	Mode   os.FileMode `json:"mode"`
	Size   int64       `json:"size"`   // bytes, as it is installed
	SHA256 string      `json:"sha256"` // likewise, in hex
}

const (
	dialTimeout   = 5 * time.Second  // a registry near a host answers at once
	headerTimeout = 15 * time.Second // it may have to look for a file
	stall         = 15 * time.Second // without a byte the host is better off without
)

func (o order) client() (*http.Client, error) {
	t := &http.Transport{DialContext: (&net.Dialer{Timeout: dialTimeout}).DialContext, TLSHandshakeTimeout: dialTimeout,
		ResponseHeaderTimeout: headerTimeout, MaxIdleConnsPerHost: abreast}
	if o.CA != "" {
		known, err := x509.SystemCertPool() // the registry may send a host elsewhere for the files
		if err != nil {
			return nil, err
		}
		if !known.AppendCertsFromPEM([]byte(o.CA)) {
			return nil, errors.New("the registry's CA certificate is not valid PEM")
		}
		t.TLSClientConfig = &tls.Config{RootCAs: known}
	}
	if o.Proxy != "" {
		proxy, err := url.Parse(o.Proxy)
		if err != nil {
			return nil, err
		}
		t.Proxy = http.ProxyURL(proxy)
	}
	return &http.Client{Transport: t, CheckRedirect: checkRedirect}, nil
}

// checkRedirect keeps the token at the registry. By default, net/http forwards it to subdomains, to other ports and to
// plain HTTP.
func checkRedirect(next *http.Request, via []*http.Request) error {
	if len(via) >= 10 {
		return errors.New("too many redirects")
	}
	if origin(next.URL) != origin(via[0].URL) {
		next.Header.Del("Authorization")
	}
	return nil
}

// origin returns the scheme, host and effective port of a URL.
func origin(u *url.URL) [3]string {
	return [3]string{u.Scheme, strings.ToLower(u.Hostname()), cmp.Or(u.Port(), map[string]string{"http": "80", "https": "443"}[u.Scheme])}
}

// install puts the file in its place when it is whole. What a killed run leaves behind has a name that clusterctl removes
// when it writes there.
func (f file) install(ctx context.Context, client *http.Client, authorization string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	patience := time.AfterFunc(dialTimeout+headerTimeout+stall, cancel)
	defer patience.Stop()
	content, err := f.open(ctx, client, authorization)
	if err != nil {
		return err
	}
	defer content.Close()
	return f.write(io.TeeReader(content, alive{patience, stall}))
}

func (f file) open(ctx context.Context, client *http.Client, authorization string) (io.ReadCloser, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, f.URL, nil)
	if err != nil {
		return nil, err
	}
	if authorization != "" {
		request.Header.Set("Authorization", authorization) // another server that this one names does not get it
	}
	answer, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	if answer.StatusCode != http.StatusOK {
		return nil, errors.Join(errors.New(answer.Status), answer.Body.Close())
	}
	if !f.Zstd {
		return answer.Body, nil
	}
	plain, err := zstd.NewReader(answer.Body, zstd.WithDecoderConcurrency(1))
	if err != nil {
		return nil, errors.Join(err, answer.Body.Close())
	}
	return unpacked{plain.IOReadCloser(), answer.Body}, nil
}

// alive sets its timer back with every write.
type alive struct {
	*time.Timer
	limit time.Duration
}

func (a alive) Write(b []byte) (int, error) {
	a.Reset(a.limit)
	return len(b), nil
}

type unpacked struct {
	io.ReadCloser
	packed io.Closer
}

func (u unpacked) Close() error { return errors.Join(u.ReadCloser.Close(), u.packed.Close()) }
