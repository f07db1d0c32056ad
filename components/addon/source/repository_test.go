package source_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"helm.sh/helm/v4/pkg/chart/v2/loader"
	chartutil "helm.sh/helm/v4/pkg/chart/v2/util"

	"clusterctl/components/addon/source"
	"clusterctl/components/resource"
	"clusterctl/provision/spec"
)

func chartArchive(t *testing.T) []byte {
	t.Helper()
	loaded, err := loader.Load(folder(t, map[string]string{"Chart.yaml": "{apiVersion: v2, name: app, version: 1.0.0}"}))
	if err != nil {
		t.Fatal(err)
	}
	path, err := chartutil.Save(loaded, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func TestChartRepository(t *testing.T) {
	archive, oci := chartArchive(t), newHub(t).push(t, "a")
	mirror := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "" {
			t.Error("credentials were sent to another host")
		}
		_, _ = w.Write(archive)
	}))
	server := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch _, password, _ := r.BasicAuth(); {
		case password != "right":
			w.WriteHeader(http.StatusUnauthorized)
		case r.URL.Path == "/charts/app.tgz":
			_, _ = w.Write(archive)
		default:
			_, _ = fmt.Fprintf(w, `entries: {app: [{version: v1.0.0, urls: [app.tgz], digest: %q}, {version: 2.0.0, urls: [app.tgz], digest: abc},
  {version: 3.0.0, urls: [%q]}, {version: 4.0.0, urls: [%q]}]}`, resource.Sum(archive), mirror.URL+"/app.tgz", oci.Chart)
		}
	}))
	cache, zeros := t.TempDir(), "sha256:"+strings.Repeat("0", 64)
	for _, c := range []struct{ version, digest, password, says string }{
		{"1.0.0", "", "", "the repository password is missing; provide it in the environment variable PASSWORD"},
		{"1.0.0", "", "wrong", "401 Unauthorized; check the credentials of the chart in the spec"},
		{"1.0.0", "", "right", ""},
		{"1.0.0", "", "", ""}, // cached
		{"1.0.0", "sha256:" + resource.Sum(archive), "", ""},
		{"1.0.0", zeros, "right", "expected " + zeros},
		{"2.0.0", "", "right", "expected sha256:abc"},
		{"3.0.0", "", "right", ""},
		{"4.0.0", "", "right", ""},
		{"5.0.0", "", "right", "has no version 5.0.0"},
	} {
		reader := source.Reader{Cache: cache, Getenv: func(string) string { return c.password }}
		got, err := reader.Chart(t.Context(), spec.Chart{Name: "app", Namespace: "default", Chart: "app", Repo: server.URL + "/charts",
			Version: c.version, Digest: c.digest, Credentials: &spec.Credentials{Username: "me", PasswordVariable: "PASSWORD"}})
		if (err != nil) != (c.says != "") || !strings.Contains(fmt.Sprint(err), c.says) || err == nil && got[0].(resource.Release).Chart != "app-1.0.0" {
			t.Errorf("%+v: %v, error %v", c, got, err)
		}
	}
}

func TestRepositoryWithAPrivateCA(t *testing.T) {
	server := httptest.NewTLSServer(http.NotFoundHandler())
	defer server.Close()
	_, err := pull(t.Context(), t.TempDir(), spec.Chart{Repo: server.URL, Chart: "app", Version: "1.0.0"})
	if want := "; set SSL_CERT_FILE to the path of the repository's CA certificate"; !strings.HasSuffix(fmt.Sprint(err), want) {
		t.Errorf("error %v, want %s", err, want)
	}
}

func TestARegistryChartCanBeNamedByVersion(t *testing.T) {
	tagged := newHub(t).push(t, "a").Chart
	for _, c := range []spec.Chart{
		{Chart: tagged},
		{Chart: strings.TrimSuffix(tagged, ":1.0.0"), Version: "1.0.0"},
		{Repo: strings.TrimSuffix(tagged, "/app:1.0.0"), Chart: "app", Version: "1.0.0"},
	} {
		if got, err := pull(t.Context(), t.TempDir(), c); err != nil || got != "ConfigMap default/a" {
			t.Errorf("%+v: %s, error %v", c, got, err)
		}
	}
}
