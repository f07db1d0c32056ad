package main

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestRedirectKeepsTheTokenAtTheRegistry(t *testing.T) {
	client, err := order{}.client()
	if err != nil {
		t.Fatal(err)
	}
	first := httptest.NewRequest(http.MethodGet, "https://registry.example/v2/", nil)
	for location, want := range map[string]bool{
		"https://registry.example/blob": true, "https://REGISTRY.example:443/blob": true,
		"http://registry.example/blob": false, "https://registry.example:5000/blob": false, "https://cdn.registry.example/blob": false,
	} {
		next := httptest.NewRequest(http.MethodGet, location, nil)
		next.Header.Set("Authorization", "Bearer token")
		err := client.CheckRedirect(next, []*http.Request{first})
		if got := next.Header.Get("Authorization") != ""; err != nil || got != want {
			t.Errorf("%s: token sent: %t, error %v", location, got, err)
		}
	}
}
