// Package sameorigin keeps HTTP credentials at the server that they are meant for.
package sameorigin

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
)

// maxRedirects is the default of net/http.
const maxRedirects = 10

// Match reports whether two URLs have the same scheme, host and effective port (RFC 6454, section 5).
func Match(a, b *url.URL) bool {
	return strings.EqualFold(a.Scheme, b.Scheme) && strings.EqualFold(a.Hostname(), b.Hostname()) && port(a) == port(b)
}

func port(u *url.URL) string {
	return cmp.Or(u.Port(), map[string]string{"http": "80", "https": "443"}[strings.ToLower(u.Scheme)])
}

// Client returns a client that sends credentials only to the origin of the first request. By default, net/http forwards
// them to subdomains, to other ports and to plain HTTP.
func Client(transport http.RoundTripper) *http.Client {
	return &http.Client{Transport: transport, CheckRedirect: checkRedirect}
}

func checkRedirect(next *http.Request, via []*http.Request) error {
	switch {
	case len(via) >= maxRedirects:
		return fmt.Errorf("stopped after %d redirects", maxRedirects)
	case Match(via[0].URL, next.URL):
	case next.Method == http.MethodPost && next.ContentLength != 0: // An OAuth 2 token request has the password in its body.
		return errors.New("the server redirected a login to another scheme, host or port")
	default:
		next.Header.Del("Authorization")
	}
	return nil
}
