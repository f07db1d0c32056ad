package spec

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestRelativeLoginPathsAcceptTheOldBase(t *testing.T) {
	for _, test := range []struct{ files, ssh, cloud string }{
		{"key", "key", "key"},
		{"specs/key", "specs/key", "specs/key"},
		{"key specs/key", "specs/key", "key"},
		{"", "specs/key", "specs/key"},
	} {
		t.Chdir(t.TempDir())
		for name := range strings.FieldsSeq(test.files) {
			if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, nil, 0o600)); err != nil {
				t.Fatal(err)
			}
		}
		check := func(c *Cluster, want string, paths ...*string) {
			t.Helper()
			warnings := strings.Join(c.ResolveLoginPaths(), "\n")
			if warned := strings.Count(warnings, "; write the path relative to the spec file") == 1; warned != (want == "key") {
				t.Errorf("files %q: warnings %q", test.files, warnings)
			}
			for _, path := range paths {
				if got := absolutePath(c.Beside(*path)); got != absolutePath(want) {
					t.Errorf("files %q: got %s, want %s", test.files, got, want)
				}
			}
		}
		ssh, aws := &Cluster{File: "specs/a.yaml"}, &Cluster{File: "specs/a.yaml"}
		shared := &SSHProvider{SSHSettings: SSHSettings{KeyPath: "key", KnownHostsPath: "key", Bastion: &Bastion{KeyPath: "key"}}}
		ssh.Spec.Provider.SSH, ssh.Spec.ControlPlane.Hosts = shared, []Host{{SSHSettings: SSHSettings{KeyPath: "key"}}}
		check(ssh, test.ssh, &shared.KeyPath, &shared.KnownHostsPath, &shared.Bastion.KeyPath, &ssh.Spec.ControlPlane.Hosts[0].KeyPath)
		aws.Spec.Provider.AWS = &AWS{CloudSettings: CloudSettings{KeyPath: "key"}}
		check(aws, test.cloud, &aws.Spec.Provider.AWS.KeyPath)
	}
}
