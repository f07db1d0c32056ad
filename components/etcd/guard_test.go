package etcd

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestStartGuardRequiresDataOrAPermit(t *testing.T) {
	for name, c := range map[string]struct {
		files               []string
		starts, keepsPermit bool
	}{
		"lost disk":                 {},
		"empty log directory":       {files: []string{"member/wal/0.tmp", "member/snap/db"}},
		"restart":                   {files: []string{"member/wal/0-0.wal"}, starts: true},
		"join":                      {files: []string{"permit"}, starts: true, keepsPermit: true},
		"restart before first vote": {files: []string{"member/wal/0-0.wal", "permit"}, starts: true},
	} {
		dir := t.TempDir()
		for _, f := range c.files {
			f = filepath.Join(dir, f)
			if err := errors.Join(os.MkdirAll(filepath.Dir(f), 0o700), os.WriteFile(f, nil, 0o600)); err != nil {
				t.Fatal(err)
			}
		}
		out, err := exec.CommandContext(t.Context(), "sh", "-c", guardScript, dir+"/member/wal", dir+"/permit").CombinedOutput()
		if (err == nil) != c.starts || !c.starts && !strings.Contains(string(out), "missing from "+dir+"/member; mount its disk, or run clusterctl doctor") {
			t.Errorf("%s: error %v, output %q", name, err, out)
		}
		if _, err := os.Stat(dir + "/permit"); (err == nil) != c.keepsPermit {
			t.Errorf("%s: permit: %v", name, err)
		}
	}
}
