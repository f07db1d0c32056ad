package sameorigin_test

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"clusterctl/provision/sameorigin"
)

// redirector redirects each request to the next location and records the requests that carried credentials.
type redirector struct{ locations, authorized []string }

func (s *redirector) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Header.Get("Authorization") != "" || r.ContentLength != 0 {
		s.authorized = append(s.authorized, r.URL.String())
	}
	response := &http.Response{StatusCode: http.StatusOK, Body: http.NoBody, Header: http.Header{}}
	if len(s.locations) > 0 {
		response.StatusCode = http.StatusTemporaryRedirect
		response.Header.Set("Location", s.locations[0])
		s.locations = s.locations[1:]
	}
	return response, nil
}

func TestRedirectsKeepCredentialsAtTheirOrigin(t *testing.T) {
	server := &redirector{locations: []string{
		"https://charts.example:443/a", "http://charts.example/b", "http://charts.example/c", "http://charts.example:443/d",
		"https://charts.example:8443/e", "https://cdn.charts.example/f", "https://charts.example/g",
	}}
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://charts.example/", nil)
	if err != nil {
		t.Fatal(err)
	}
	request.SetBasicAuth("me", "secret")
	response, err := sameorigin.Client(server).Do(request)
	if err != nil {
		t.Fatal(err)
	}
	_ = response.Body.Close()
	if want := []string{"https://charts.example/", "https://charts.example:443/a", "https://charts.example/g"}; !slices.Equal(server.authorized, want) {
		t.Errorf("credentials went to %q, want %q", server.authorized, want)
	}
}

func TestLoginFormIsNotRedirectedToAnotherOrigin(t *testing.T) {
	server := &redirector{locations: []string{"http://auth.example/token"}}
	_, err := sameorigin.Client(server).PostForm("https://auth.example/token", url.Values{"password": {"secret"}})
	if err == nil || !strings.Contains(err.Error(), "redirected a login") || len(server.authorized) != 1 {
		t.Errorf("the form went to %q, error %v", server.authorized, err)
	}
}

func TestRedirectLoopEnds(t *testing.T) {
	_, err := sameorigin.Client(&redirector{locations: slices.Repeat([]string{"/"}, 20)}).Get("https://charts.example/")
	if err == nil || !strings.Contains(err.Error(), "stopped after 10 redirects") {
		t.Errorf("error %v", err)
	}
}
