package spec_test

import (
	"maps"
	"strings"
	"testing"

	"clusterctl/provision/spec"
)

func withPoolVersion(version, more string) string {
	return strings.Replace(local(more), "name: default,", "name: default, kubernetesVersion: "+version+",", 1)
}

func TestPoolVersionKeepsTheSkewPolicy(t *testing.T) {
	pinned := "  bundle: {registry: 'oci://127.0.0.1/a', digest: 'sha256:" + strings.Repeat("1", 64) + "'}\n"
	for _, tt := range []struct {
		version, more string
		valid         bool
	}{
		{"v1.37.4", "", true}, {"1.34.0", "", true}, {"v1.37.4", pinned, true},
		{"v1.37.5", "", false}, {"v1.38.0", "", false}, {"v1.33.9", "", false}, {"v0.37.0", "", false},
		{"1.36", "", false}, {"latest", "", false}, {"v1.36.1+k3s1", "", false}, {"v1.36.8", pinned, false},
	} {
		problems := problemsOf(t, withPoolVersion(tt.version, tt.more))
		if tt.valid != (len(problems) == 0) || !tt.valid && !strings.HasPrefix(problems[0], "8: spec.workers[0].kubernetesVersion: ") {
			t.Errorf("%s: problems %q", tt.version, problems)
		}
	}
}

func TestPoolIsNeverNewerThanTheCluster(t *testing.T) {
	c, err := spec.Parse("f", []byte(withPoolVersion("1.36.8", "")))
	if err != nil {
		t.Fatal(err)
	}
	for cluster, want := range map[string]map[string]string{"v1.37.4": {"default": "v1.36.8"}, "v1.36.10": {"default": "v1.36.8"}, "v1.36.8": {}, "v1.35.12": {}} {
		if got := c.HeldPools(cluster); !maps.Equal(got, want) {
			t.Errorf("with %s: held pools %v, want %v", cluster, got, want)
		}
	}
}
