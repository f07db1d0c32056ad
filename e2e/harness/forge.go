package harness

import (
	"net/http"
	"net/http/cgi" //nolint:gosec // Git's own HTTP server is a CGI program.
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// Forge serves the repository ops/clusters with Git's own HTTP server. Every request needs Token.
type Forge struct {
	URL   string
	Token string
	Dir   string // of the bare repository. Only pushes to this directory may change the branch main.
}

// NewForge serves an empty repository until the test ends.
func NewForge(t *testing.T) *Forge {
	t.Helper()
	root := t.TempDir()
	f := &Forge{Token: "made-up-token", Dir: filepath.Join(root, "ops/clusters.git")}
	Command{Program: "git", Args: []string{"init", "--quiet", "--bare", "--initial-branch=main", f.Dir}}.Run(t).Exits(t, 0)
	git, err := exec.LookPath("git")
	if err == nil {
		err = os.WriteFile(f.Dir+"/hooks/update", []byte("#!/bin/sh\n[ -z \"$REMOTE_USER\" ] || [ \"$1\" != refs/heads/main ]\n"), 0o755)
	}
	if err != nil {
		t.Fatal(err)
	}
	repository := &cgi.Handler{Path: git, Args: []string{"http-backend"}, Env: []string{"GIT_PROJECT_ROOT=" + root, "GIT_HTTP_EXPORT_ALL=1", "REMOTE_USER=job"}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); password != f.Token {
			w.Header().Set("WWW-Authenticate", "Basic")
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		repository.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	f.URL = server.URL
	return f
}
