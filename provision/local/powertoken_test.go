package local

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
)

func TestPowerServiceRequiresTheAutoscalersToken(t *testing.T) {
	const withToken = `{"local": {"endpoint": "http://autoscaler:right@192.0.2.1:10246"}}`
	for _, c := range []struct {
		config, token string
		want          bool
	}{
		{withToken, "right", true},
		{withToken, "wrong", false},
		{withToken, "", false},
		{`{"local": {"endpoint": "http://192.0.2.1:10246"}}`, "", false},
		{`{}`, "", false},
		{``, "", false},
	} {
		d := disk{t.TempDir()}
		path := filepath.Join(d.path("upper"), autoscalerConfig)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(c.config), 0o600)); err != nil {
			t.Fatal(err)
		}
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/hosts/a/stop", nil)
		if c.token != "" {
			r.SetBasicAuth("autoscaler", c.token)
		}
		if got := d.hasToken(r); got != c.want {
			t.Errorf("configuration %s, token %q: accepted is %v", c.config, c.token, got)
		}
	}
}
