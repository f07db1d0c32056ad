package cli

import (
	"net/http"
	"net/http/cgi" //nolint:gosec // Git's own HTTP server is a CGI program.
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// serve publishes the origin below /git on a loopback port. PUSH_TOKEN may write, and the token "job" may only read.
func (c *checkout) serve(t *testing.T) string {
	t.Helper()
	git, err := exec.LookPath("git")
	noError(t, err)
	backend := &cgi.Handler{Path: git, Root: "/git", Args: []string{"http-backend"}, Env: []string{"GIT_PROJECT_ROOT=" + filepath.Dir(c.origin), "GIT_HTTP_EXPORT_ALL=1", "REMOTE_USER=job"}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch _, token, _ := r.BasicAuth(); {
		case token != "t0ken" && token != "job":
			w.Header().Set("WWW-Authenticate", "Basic")
			w.WriteHeader(http.StatusUnauthorized)
		case token == "job" && strings.Contains(r.URL.String(), "git-receive-pack"):
			w.WriteHeader(http.StatusForbidden)
		default:
			backend.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(server.Close)
	return server.URL + "/git"
}

// The configurations are those of gitlab-runner (shells/abstract.go, helpers/url/gitauth.go) and of
// actions/checkout with persist-credentials: false (src/git-source-provider.ts).
func TestPipelinePushesFromTheCheckoutsOfRealRunners(t *testing.T) {
	const gitlab = `git config credential.interactive never; git config fetch.recurseSubmodules false; git config include.path "$PWD.conf"
		git checkout --quiet --detach; git branch --quiet -D main; git remote set-url origin "$SERVER/origin.git"
		external() { git config --file "$PWD.conf" --add "$@"; }; external http.extraHeader 'X-Gitaly-Correlation-ID: 1'
		host=${SERVER%/git} with_token=http://gitlab-ci-token:job@${SERVER#http://}
`
	var config map[string]struct{ Variables map[string]string }
	text, err := os.ReadFile(gitopsExample + ".gitlab-ci.yml")
	noError(t, err, yaml.Unmarshal(text, &config))
	for name, configure := range map[string]string{
		"GitLabBefore18.6": gitlab + `git remote set-url origin "$with_token/origin.git"`,
		"GitLab": gitlab + `external "url.$with_token/origin.git.insteadOf" "$SERVER/origin.git"
			external "url.$with_token.insteadOf" "$SERVER"; external "url.${with_token%/git}.insteadOf" "$host"`,
		"GitLabWithoutTokensInURLs": gitlab + `external "credential.$host.helper" ''; external "credential.$host.helper" '!echo password=job #'
			external "credential.$host.username" gitlab-ci-token`,
		"GitHub": `git config gc.auto 0; git remote set-url origin "$SERVER/origin"`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCheckout(t, "0")
			server := c.serve(t)
			c.env = append(c.env, "SERVER="+server, "no_proxy=127.0.0.1")
			c.bash(t, 0, c.dir, configure)
			if name != "GitHub" {
				predefined := map[string]string{"CI_SERVER_URL": server, "CI_PROJECT_PATH": "origin"}
				url := os.Expand(config["up"].Variables["PUSH_URL"], func(name string) string { return predefined[name] })
				c.env = append(c.env, "GITHUB_REF_NAME=", "CI_COMMIT_BRANCH=main", "PUSH_URL="+url)
				c.bash(t, 0, c.dir, "git fetch --quiet origin; ! git push --quiet origin HEAD:refs/heads/with-job-token")
			}
			c.planned(t).bash(t, 0, c.dir, "ci/pipeline.sh up; ci/pipeline.sh save-state")
			c.wantCalls(t, listSpecs, upDev+" --approved")
			if got := c.pushed(t); !strings.Contains(got, "journal.jsonl") {
				t.Errorf("the state was not pushed:\n%s", got)
			}
			if out := c.bash(t, 1, c.dir, "PUSH_TOKEN=job ci/pipeline.sh rotate"); !strings.Contains(out, "check PUSH_TOKEN") {
				t.Errorf("with a read-only token:\n%s", out)
			}
			c.bash(t, 1, c.dir, "grep -r t0ken .git")
		})
	}
}
