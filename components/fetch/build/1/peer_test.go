package main

import (
	"crypto/tls"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestOnlyListedDigestsAreServedAndOnlyWithTheToken(t *testing.T) {
	o := offer{Authorization: "Bearer token", Paths: map[string]string{"listed": "go.mod"}}
	for _, c := range []struct {
		path, authorization string
		want                int
	}{
		{"/listed", "Bearer token", http.StatusOK},
		{"/listed", "Bearer other", http.StatusUnauthorized},
		{"/listed", "", http.StatusUnauthorized},
		{"/go.mod", "Bearer token", http.StatusNotFound},
		{"/", "Bearer token", http.StatusNotFound},
	} {
		request, response := httptest.NewRequest(http.MethodGet, c.path, nil), httptest.NewRecorder()
		request.Header.Set("Authorization", c.authorization)
		o.ServeHTTP(response, request)
		if response.Code != c.want || (response.Body.Len() > 0) != (c.want == http.StatusOK) {
			t.Errorf("%+v: status %d, %d bytes", c, response.Code, response.Body.Len())
		}
	}
}

func TestAnotherServerDoesNotReceiveTheToken(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("received a request") }))
	defer server.Close()
	o := order{Authorization: "Bearer token", Files: []file{{URL: server.URL}}}
	if _, rejected := errors.AsType[*tls.CertificateVerificationError](o.copyFromPeer(t.Context(), nil)); !rejected {
		t.Error("the certificate was accepted")
	}
}
