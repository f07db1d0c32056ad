package main

import (
	"encoding/json"
	"net/http"
	"path/filepath"
)

// webhook is an admission webhook on port 8443 that denies objects whose field "value" is "denied". Like many real
// webhooks, it reads its certificate only at startup.
func webhook(dir string) error {
	return http.ListenAndServeTLS(":8443", filepath.Join(dir, "tls.crt"), filepath.Join(dir, "tls.key"), http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var review struct {
			APIVersion string `json:"apiVersion"`
			Kind       string `json:"kind"`
			Request    struct {
				UID    string                 `json:"uid"`
				Object struct{ Value string } `json:"object"`
			} `json:"request,omitzero"`
			Response struct {
				UID     string `json:"uid"`
				Allowed bool   `json:"allowed"`
			} `json:"response"`
		}
		if err := json.NewDecoder(r.Body).Decode(&review); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		review.Response.UID, review.Response.Allowed = review.Request.UID, review.Request.Object.Value != "denied"
		review.Request.UID, review.Request.Object.Value = "", ""
		_ = json.NewEncoder(w).Encode(review)
	}))
}
