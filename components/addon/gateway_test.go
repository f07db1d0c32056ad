package addon

import (
	"bytes"
	"compress/gzip"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write generated files again")

// TestGatewayAPIIsThatOfItsController: the definitions are those of the module that traefik is built with.
func TestGatewayAPIIsThatOfItsController(t *testing.T) {
	cmd := exec.Command("go", "mod", "download", "-json", "sigs.k8s.io/gateway-api")
	cmd.Dir = "../traefik/build/3.8"
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	cmd = exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "sigs.k8s.io/gateway-api")
	cmd.Dir = "../traefik/build/3.8"
	dir, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	files, err := filepath.Glob(filepath.Join(strings.TrimSpace(string(dir)), "config/crd/standard/*.yaml"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no definitions in %s: %v", dir, err)
	}
	// The admission policy among them would forbid users to install the experimental channel.
	files = slices.DeleteFunc(files, func(name string) bool { return strings.Contains(name, "_vap_") })
	slices.Sort(files)
	var want bytes.Buffer
	for _, f := range files {
		text, err := os.ReadFile(f)
		if err != nil {
			t.Fatal(err)
		}
		want.WriteString("---\n")
		want.Write(text)
	}
	if *update {
		write(t, want.Bytes())
		return
	}
	if got, err := read("gateway-api.yaml.gz"); err != nil || !bytes.Equal(got, want.Bytes()) {
		t.Errorf("gateway-api.yaml.gz is not what the module has (error %v): go test ./components/addon -update", err)
	}
}

func write(t *testing.T, text []byte) {
	t.Helper()
	var out bytes.Buffer
	z, err := gzip.NewWriterLevel(&out, gzip.BestCompression)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := z.Write(text); err != nil {
		t.Fatal(err)
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile("gateway-api.yaml.gz", out.Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
}
