package simulation

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"regexp"
	"sync/atomic"
	"testing"

	"clusterctl/e2e/standin/buckettest"
)

// objectStore is an S3 server for a simulation.
type objectStore struct {
	t      *testing.T
	url    string
	denies atomic.Bool
}

// scenarioWithBucket is scenario with an S3 server, which runs on the real clock.
func scenarioWithBucket(t *testing.T, test func(*testing.T, *site, *objectStore)) {
	b := &objectStore{t: t}
	if os.Getenv("OWN_PROCESS") != "" {
		target, err := url.Parse(buckettest.Start(t, "../../../e2e/standin/s3"))
		must(t, err)
		proxy := httputil.NewSingleHostReverseProxy(target)
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if b.denies.Load() {
				w.WriteHeader(http.StatusForbidden)
				return
			}
			r.Header.Del("X-Amz-Date") // The server would reject the simulated time.
			proxy.ServeHTTP(w, r)
		}))
		server.Config.SetKeepAlivesEnabled(false) // An idle connection would stop the simulated clock.
		b.url = server.URL
		for name, value := range map[string]string{"AWS_ACCESS_KEY_ID": "operator", "AWS_SECRET_ACCESS_KEY": "made up", "AWS_EC2_METADATA_DISABLED": "true"} {
			t.Setenv(name, value)
		}
	}
	scenario(t, func(t *testing.T, s *site) {
		b.t = t
		test(t, s, b)
	})
}

// at returns a location for a spec.
func (b *objectStore) at(prefix string) string {
	return fmt.Sprintf("{bucket: %s, prefix: %s, region: us-east-1, endpoint: %q}", buckettest.Bucket, prefix, b.url)
}

func (b *objectStore) get(path string) string {
	response, err := http.Get(b.url + "/" + buckettest.Bucket + path)
	must(b.t, err)
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	must(b.t, err)
	return string(body)
}

// objects returns the names that match a pattern.
func (b *objectStore) objects(pattern string) (names []string) {
	for _, key := range regexp.MustCompile("<Key>(.*?)</Key>").FindAllStringSubmatch(b.get(""), -1) {
		if regexp.MustCompile(pattern).MatchString(key[1]) {
			names = append(names, key[1])
		}
	}
	return names
}
