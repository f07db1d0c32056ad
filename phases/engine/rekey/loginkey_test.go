package rekey

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

func TestAuthorizedKeysKeepOptionsAndOtherKeys(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string, mode os.FileMode) {
		t.Helper()
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), mode)); err != nil {
			t.Fatal(err)
		}
	}
	write("bin/getent", "#!/bin/sh\necho \"$2:x:0:0::"+dir+"/$2:/bin/sh\"\n", 0o755)
	write("bin/sshd", "#!/bin/sh\necho 'authorizedkeysfile "+dir+"/keys/%u'\n", 0o755)
	const other = "ssh-ed25519 OTHER jo\n"
	files := map[string][3]string{ // at first, after add, and after remove
		"admin/.ssh/authorized_keys": {other + "ssh-ed25519 O+L/D a", other + "ssh-ed25519 O+L/D a\nssh-ed25519 N+E/W a\n", other + "ssh-ed25519 N+E/W a\n"},
		"root/.ssh/authorized_keys":  {"restrict ssh-ed25519 OLDER\n", "restrict ssh-ed25519 OLDER\nrestrict ssh-ed25519 N+E/W\n", "restrict ssh-ed25519 N+E/W\n"},
		"keys/admin":                 {"ssh-ed25519 OLDER\n", "ssh-ed25519 OLDER\nssh-ed25519 N+E/W\n", "ssh-ed25519 N+E/W\n"},
		"keys/root":                  {other, other, other},
	}
	for name, texts := range files {
		write(name, texts[0], 0o600)
	}
	for i, action := range []string{"add", "add", "remove", "remove"} {
		cmd := exec.Command("sh", "-c", authorizedKeysScript, "authorized-keys", action, "admin", "N+E/W", "O+L/D", "OLDER")
		cmd.Env = []string{"PATH=" + dir + "/bin:" + os.Getenv("PATH")}
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", action, err, out)
		}
		for name, texts := range files {
			got, err := os.ReadFile(filepath.Join(dir, name))
			if err != nil || string(got) != texts[1+i/2] {
				t.Fatalf("after %s, %s has %q, error %v", action, name, got, err)
			}
			if info, err := os.Stat(filepath.Join(dir, name)); err != nil || info.Mode() != 0o600 {
				t.Errorf("after %s, %s has lost its mode: %v", action, name, err)
			}
		}
	}
}
