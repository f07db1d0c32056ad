package local

import (
	"crypto/subtle"
	"encoding/json"
	"net/http"
	"net/url"
	"os"
)

// autoscalerConfig is the autoscaler's configuration, relative to the root of a control-plane host. Only root can read it.
const autoscalerConfig = "etc/kubernetes/autoscaler.json"

// hasToken reports whether a request has the password of the endpoint in a host's configuration. The source address alone
// proves too little, because the host's pods are masqueraded to it.
func (d disk) hasToken(r *http.Request) bool {
	f, err := os.OpenInRoot(d.path("upper"), autoscalerConfig)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }()
	var config struct{ Local struct{ Endpoint string } }
	if json.NewDecoder(f).Decode(&config) != nil {
		return false
	}
	endpoint, err := url.Parse(config.Local.Endpoint)
	if err != nil || endpoint.Host == "" {
		return false
	}
	want, _ := endpoint.User.Password()
	_, have, _ := r.BasicAuth()
	return want != "" && subtle.ConstantTimeCompare([]byte(have), []byte(want)) == 1
}
