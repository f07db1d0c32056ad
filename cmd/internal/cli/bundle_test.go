package cli

import (
	"bytes"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"oras.land/oras-go/v2/errdef"

	"clusterctl/components/bundle"
	"clusterctl/e2e/sim"
	"clusterctl/provision/spec"
)

// runBundle runs "clusterctl bundle args" and gives what it wrote.
func runBundle(t *testing.T, args ...string) (out, errOut string, err error) {
	t.Helper()
	var o, e bytes.Buffer
	cmd := newBundleCommand(Streams{In: strings.NewReader(""), Out: &o, Err: &e})
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	cmd.SetOut(&o)
	cmd.SetArgs(args)
	err = cmd.ExecuteContext(t.Context())
	return o.String(), e.String(), err
}

func TestBundleListOfAnEmptyStore(t *testing.T) {
	dir := t.TempDir()
	out, errOut, err := runBundle(t, "list", "--bundle-dir", dir, "-o", "json")
	if err != nil || out != "{\n  \"bundles\": []\n}\n" || errOut != "" {
		t.Errorf("list -o json: %q, %q, %v", out, errOut, err)
	}
	out, _, err = runBundle(t, "list", "--bundle-dir", dir)
	if err != nil || out != "KUBERNETES  PLATFORM  SIZE  COMPRESSED  DIGEST  SUPPORT\n" {
		t.Errorf("list: %q, %v", out, err)
	}
}

func TestBundleListShowsGoodBundlesAndTellsOfBrokenOnes(t *testing.T) {
	dir := t.TempDir()
	writeManifest(t, dir, "v1.37.4-linux-amd64", `{"schema":"clusterctl/bundle/v1","kubernetes":"v1.37.4","os":"linux","arch":"amd64","artifacts":[{"size":2500000,"compressedSize":1000000}]}`)
	writeManifest(t, dir, "v1.36.8-linux-amd64", `{`)
	out, _, err := runBundle(t, "list", "--bundle-dir", dir)
	if err == nil || !strings.Contains(err.Error(), "v1.36.8-linux-amd64") {
		t.Errorf("error %v does not tell of the broken one", err)
	}
	if !strings.Contains(out, "v1.37.4     linux/amd64  2.5 MB  1.0 MB") {
		t.Errorf("list:\n%s", out)
	}
}

func writeManifest(t *testing.T, dir, name, text string) {
	t.Helper()
	path := filepath.Join(dir, name, "manifest.json")
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)); err != nil {
		t.Fatal(err)
	}
}

func TestBundleUsageErrors(t *testing.T) {
	for name, test := range map[string]struct {
		args []string
		want string
	}{
		"unknown version": {[]string{"build", "--kubernetes", "v1.2.3"}, "v1.37.4, v1.36.8"},
		"other arch":      {[]string{"build", "--arch", "riscv64"}, "supported architectures are amd64 and arm64"},
		"no source":       {[]string{"build", "--source", t.TempDir()}, "components/kubernetes/build"},
	} {
		t.Run(name, func(t *testing.T) {
			_, _, err := runBundle(t, append(test.args, "--bundle-dir", t.TempDir())...)
			if _, ok := errors.AsType[*UsageError](err); !ok || !strings.Contains(err.Error(), test.want) {
				t.Errorf("error %v, want a UsageError that says %q", err, test.want)
			}
		})
	}
}

func TestBundleVerifyOfAMissingBundleSaysHowToBuildIt(t *testing.T) {
	_, _, err := runBundle(t, "verify", "--kubernetes", "1.36.8", "--bundle-dir", t.TempDir())
	if _, ok := errors.AsType[*bundle.NotBuiltError](err); !ok || !strings.Contains(err.Error(), "clusterctl bundle build --kubernetes v1.36.8") {
		t.Errorf("error %v", err)
	}
}

func TestBundleVerifyReportsFindingsAndFails(t *testing.T) {
	dir := t.TempDir()
	writeManifest(t, dir, "v1.38.0-linux-amd64", `{"schema":"clusterctl/bundle/v1","kubernetes":"v1.38.0","os":"linux","arch":"amd64","artifacts":[]}`)
	out, _, err := runBundle(t, "verify", "--bundle-dir", dir, "--arch", "amd64")
	if err == nil || !strings.Contains(out, "kubernetes: the bundle lacks this required artifact") {
		t.Errorf("verify: %q, %v", out, err)
	}
}

// TestABundleThatIsNotWholeIsNotSigned: whoever got it would refuse it.
func TestABundleThatIsNotWholeIsNotSigned(t *testing.T) {
	dir := t.TempDir()
	if _, err := sim.WriteBundle(dir, "v1.38.0", "amd64"); err != nil { // its programs are nowhere
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "bundle.tar")
	_, _, err := runBundle(t, "export", file, "--key", "any", "--bundle-dir", dir)
	if err == nil || !strings.Contains(err.Error(), "is unusable") || !strings.Contains(err.Error(), "; build the bundle again: clusterctl bundle build") {
		t.Errorf("error %v", err)
	}
}

func TestBundleHelpShowsExamples(t *testing.T) {
	for _, name := range []string{"build", "verify", "list"} {
		out, _, err := runBundle(t, name, "--help")
		if err != nil || !strings.Contains(out, "clusterctl bundle "+name) {
			t.Errorf("%s --help: %v\n%s", name, err, out)
		}
		for line := range strings.Lines(out) {
			if len(strings.TrimRight(line, "\n")) > 100 {
				t.Errorf("%s --help: long line %q", name, line)
			}
		}
	}
}

func TestBundleDirComesFromFlagThenEnvironment(t *testing.T) {
	t.Setenv("CLUSTERCTL_CACHE", "/cache")
	t.Setenv("XDG_CACHE_HOME", "/home/cache")
	if got, err := bundleDir("/flag"); got != "/flag" || err != nil {
		t.Errorf("with the flag: %q, %v", got, err)
	}
	if got, err := bundleDir(""); got != "/cache/bundles" || err != nil {
		t.Errorf("with $CLUSTERCTL_CACHE: %q, %v", got, err)
	}
	t.Setenv("CLUSTERCTL_CACHE", "")
	if got, err := bundleDir(""); got != "/home/cache/clusterctl/bundles" || err != nil {
		t.Errorf("with neither: %q, %v", got, err)
	}
	t.Setenv("XDG_CACHE_HOME", "")
	t.Setenv("HOME", "")
	if _, err := bundleDir(""); err == nil || !strings.HasSuffix(err.Error(), "; set CLUSTERCTL_CACHE to a directory") {
		t.Errorf("without a home: %v", err)
	}
}

func TestSourceRootIsTheNearestAbove(t *testing.T) {
	root := t.TempDir()
	deep := filepath.Join(root, "phases", "plan")
	if err := errors.Join(os.MkdirAll(filepath.Join(root, "components/kubernetes/build"), 0o755), os.MkdirAll(deep, 0o755)); err != nil {
		t.Fatal(err)
	}
	t.Chdir(deep)
	if got, err := sourceRoot("", t.TempDir()); got != root || err != nil {
		t.Errorf("sourceRoot = %q, %v; want %q", got, err, root)
	}
	t.Chdir(t.TempDir())
	if _, err := sourceRoot("", t.TempDir()); !errors.As(err, new(*UsageError)) || !strings.HasSuffix(err.Error(), "; change to a source checkout and try again; or reinstall from a checkout to include the files: make install") {
		t.Errorf("outside of a checkout: %v", err)
	}
}

// TestTheBundlesRegistryHasTheSpecsAuthority, which the system of this machine does not know.
func TestTheBundlesRegistryHasTheSpecsAuthority(t *testing.T) {
	server := httptest.NewTLSServer(http.NotFoundHandler())
	t.Cleanup(server.Close)
	ca := filepath.Join(t.TempDir(), "ca.crt")
	if err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	name := strings.TrimPrefix(server.URL, "https://")
	c, err := spec.Load(writeSpec(t, "dev.yaml", "\nspec:\n", fmt.Sprintf(`
spec:
  bundle: {registry: "oci://%s/bundle", keyPath: bundle.pub}
  registries: [{name: "%[1]s", servers: [{url: "https://%[1]s", caPath: "%s"}]}]
`, name, ca)))
	if err != nil {
		t.Fatal(err)
	}
	at, _, err := bundleAt(c, "v1.37.4")
	if err != nil {
		t.Fatal(err)
	}
	at.PlainHTTP = false
	if _, err := at.Resolve(t.Context(), at.Reference); !errors.Is(err, errdef.ErrNotFound) {
		t.Errorf("error %v, want what the registry says", err)
	}
}
