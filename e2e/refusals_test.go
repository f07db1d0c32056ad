//go:build e2e

package e2e

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/components/bundle"
	"clusterctl/e2e/harness"
)

// TestRefusals is what the program says no to before anything is touched.
func TestRefusals(t *testing.T) {
	text, err := os.ReadFile("../examples/local.yaml")
	if err != nil {
		t.Fatal(err)
	}
	example := harness.Replace(t, string(text), "\n  name: local\n", "\n  name: e2e-refused\n")
	for name, tt := range map[string]struct {
		spec string
		args []string
		env  []string
		user uint32
		code int
		says []string
	}{
		"UnknownField": {
			spec: harness.Replace(t, example, "controlPlane:", "controlPlanes:"), args: []string{"up", "--yes"}, code: 3,
			says: []string{"cluster.yaml:", "controlPlanes", "controlPlane"},
		},
		"VersionThatYAMLReadsAsANumber": {
			spec: harness.Replace(t, example, "version: "+harness.KubernetesVersion, "version: 1.30"), args: []string{"plan"}, code: 3,
			says: []string{"cluster.yaml:", "spec.kubernetes.version", "1.30"},
		},
		"VersionThatIsNotBuilt": {
			spec: harness.Replace(t, example, "version: "+harness.KubernetesVersion, "version: v1.29.0"), args: []string{"plan"}, code: 3,
			says: []string{"v1.29.0", harness.KubernetesVersion},
		},
		"ArgumentThatTheToolOwns": {
			spec: harness.Replace(t, example, "    version: "+harness.KubernetesVersion+"\n", "    version: "+harness.KubernetesVersion+"\n    apiServerArgs:\n      secure-port: \"8443\"\n"),
			args: []string{"up", "--yes"}, code: 3, says: []string{"apiServerArgs[secure-port]", "managed by clusterctl"},
		},
		"ArgumentsThatTheComponentsReject": {
			spec: harness.Replace(t, example, "    version: "+harness.KubernetesVersion+"\n", "    version: "+harness.KubernetesVersion+`
    apiServerArgs: {enable-admission-plugins: "NodeRestriction,PodSecurityPolicy"}
    kubeletArgs: {container-runtime: remote}
`),
			args: []string{"up", "--yes"}, code: 1,
			says: []string{`has no admission plugin "PodSecurityPolicy"`, "does not accept --container-runtime=remote", "correct or remove the argument"},
		},
		"NoBundle": {
			spec: example, args: []string{"up"}, env: []string{"CLUSTERCTL_CACHE=" + t.TempDir()}, code: 1,
			says: []string{"clusterctl bundle build --kubernetes " + harness.KubernetesVersion},
		},
		"NobodyToAsk": {
			spec: example, args: []string{"up"}, code: 3, says: []string{"--yes"},
		},
		"StatusOfNothing": {
			spec: example, args: []string{"status"}, code: 1, says: []string{"has no state in", "clusterctl up"},
		},
		"UnknownHost": {
			spec: example, args: []string{"ssh", "--", "nowhere", "true"}, code: 3, says: []string{"nowhere", "e2e-refused-cp-1"},
		},
		"UnknownPhase": {
			spec: example, args: []string{"up", "--yes", "--phase", "everything"}, code: 3, says: []string{"everything", "apiserver"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			path := filepath.Join(dir, "cluster.yaml")
			if err := os.WriteFile(path, []byte(tt.spec), 0o644); err != nil {
				t.Fatal(err)
			}
			args := append([]string{tt.args[0], path}, tt.args[1:]...)
			harness.Command{Args: args, Env: tt.env, User: tt.user}.Run(t).Exits(t, tt.code).Says(t, tt.says...)
			if _, err := os.Stat(filepath.Join(dir, ".clusterctl")); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("a refused command left state: %v", err)
			}
		})
	}
	t.Run("NotRoot", func(t *testing.T) { onlyRootMakesHosts(t, example) })
}

// onlyRootMakesHosts runs the program as nobody, in a directory of nobody's own.
func onlyRootMakesHosts(t *testing.T, text string) {
	const nobody = 65534
	dir, err := os.MkdirTemp("", "clusterctl-nobody-")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = os.RemoveAll(dir) }()
	path := filepath.Join(dir, "cluster.yaml")
	if err := errors.Join(os.WriteFile(path, []byte(text), 0o644), os.Chown(dir, nobody, nobody)); err != nil {
		t.Fatal(err)
	}
	program := filepath.Join(dir, "clusterctl") // the checkout may be closed to nobody
	data, err := os.ReadFile(harness.Paths.Program)
	if err == nil {
		err = os.WriteFile(program, data, 0o755)
	}
	if err != nil {
		t.Fatal(err)
	}
	bundles := filepath.Join(dir, "bundles") // so may be the cache
	copyBundle(t, bundles)
	r := harness.Command{Program: program, Args: []string{"up", path, "--yes", "--bundle-dir", bundles}, User: nobody}.Run(t)
	r.Exits(t, 1).Says(t, "need root; run the same command as root")
}

// copyBundle puts a bundle into a store that everybody may read.
func copyBundle(t *testing.T, to string) {
	t.Helper()
	from := filepath.Join(harness.Paths.Cache, "bundles")
	b, err := bundle.Open(from, harness.KubernetesVersion, "linux", "amd64")
	if err != nil {
		t.Fatal(err)
	}
	paths := []string{filepath.Join(from, harness.KubernetesVersion+"-linux-amd64", "manifest.json")}
	for _, a := range b.Artifacts() {
		paths = append(paths, b.Path(a))
	}
	for _, path := range paths {
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		copied := filepath.Join(to, strings.TrimPrefix(path, from))
		if err := errors.Join(os.MkdirAll(filepath.Dir(copied), 0o755), os.WriteFile(copied, data, 0o644)); err != nil {
			t.Fatal(err)
		}
	}
}

// copyIsRefused is a copy of the spec beside it, with more workers: the next up of the first file would
// take them away again.
func copyIsRefused(t *testing.T, c *harness.Cluster) {
	text, err := os.ReadFile(c.Spec)
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(filepath.Dir(c.Spec), "copy.yaml")
	if err := os.WriteFile(path, []byte(harness.Replace(t, string(text), "replicas: 2\n", "replicas: 4\n")), 0o644); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = os.Remove(path) }()
	for _, verb := range []string{"up", "down"} {
		c.CLI(t, verb, path, "--yes").Exits(t, 3).Says(t, "is already defined in "+c.Spec, "metadata.name")
	}
}

// sameNameIsRefused is the second operator who has a spec of the same name in another directory.
func sameNameIsRefused(t *testing.T, c *harness.Cluster) {
	other := &harness.Cluster{Name: c.Name, Spec: filepath.Join(harness.Paths.Work, "other", "cluster.yaml")}
	other.Write(t, harness.HASpec(t))
	for _, verb := range []string{"up", "down"} {
		other.CLI(t, verb, other.Spec, "--yes").Exits(t, 1).Says(t, "already exists with the state directory", c.StateDir())
	}
	c.CLI(t, "status", c.Spec).Exits(t, 0)
}
