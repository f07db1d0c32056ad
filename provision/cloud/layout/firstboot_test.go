package layout

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/provision/spec"
)

func TestFirstBootRunsOnceAndRecordsTheResult(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "apt-get"), []byte("#!/bin/sh\necho \"$*\" >>calls\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	c := Cluster{Spec: &spec.Cluster{}}
	c.Spec.Spec.Provider.AWS = &spec.AWS{CloudSettings: spec.CloudSettings{Packages: []string{"jq", "g++"}, UserData: "#!/bin/sh\ncat >>calls <<'END'\nit's $x\nEND\nexit 7\n"}}
	for range 2 { // GCP runs it at every boot
		cmd := exec.CommandContext(t.Context(), "sh", "-c", strings.ReplaceAll(c.FirstBoot("host")[0], FirstBootDir(""), dir))
		cmd.Dir, cmd.Env = dir, []string{"PATH=" + dir + ":" + os.Getenv("PATH")}
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	for name, want := range map[string]string{"status": "7\n", "calls": "update\n-o DPkg::Lock::Timeout=300 install -y jq g++\nit's $x\n"} {
		if got, err := os.ReadFile(filepath.Join(dir, name)); err != nil || string(got) != want {
			t.Errorf("%s: %q, %v, want %q", name, got, err, want)
		}
	}
}
