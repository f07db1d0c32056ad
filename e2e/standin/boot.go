package standin

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"

	"clusterctl/e2e/hosttest"
	"clusterctl/provision/cloud/layout"
)

// CloudConfig is what cloud-init reads of a machine's user data.
type CloudConfig struct {
	Keys  []string                                      `json:"ssh_authorized_keys"`
	Files []struct{ Path, Permissions, Content string } `json:"write_files"`
	Run   []string                                      `json:"runcmd"`
}

// ReadCloudConfig reads user data; there may be none.
func ReadCloudConfig(data string) (CloudConfig, error) {
	var out CloudConfig
	if data == "" {
		return out, nil
	}
	if err := json.Unmarshal([]byte(strings.TrimPrefix(data, "#cloud-config\n")), &out); err != nil {
		return out, fmt.Errorf("user data: %w", err)
	}
	return out, nil
}

// Answer is what one SSH server says that stands for all machines of a world: yes to everything. Its host keys are those
// of each, and it has what each writes about them at its first boot.
func (w *World) Answer(s hosttest.Session, keys []ssh.PublicKey) int {
	s.Begin()
	if !strings.Contains(s.Command, layout.ProofsPath) {
		return 0
	}
	things, err := w.Things()
	for _, t := range things {
		var proofs []byte
		if err == nil {
			proofs, err = w.prove(t, keys)
		}
		_, _ = s.Stdout.Write(proofs) // the client is gone when this fails
	}
	if err != nil {
		fmt.Fprintln(s.Stderr, err)
		return 1
	}
	return 0
}

// prove runs a machine's own script about its host keys, in a directory that it takes for /etc/ssh.
func (w *World) prove(t Thing, keys []ssh.PublicKey) ([]byte, error) {
	script, err := hostKeyScript(t)
	if err != nil || script == "" {
		return nil, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if proofs, done := w.proofs[script]; done {
		return proofs, nil
	}
	dir, err := os.MkdirTemp("", "standin-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	for i, key := range keys {
		path := filepath.Join(dir, fmt.Sprintf("ssh_host_%d_key.pub", i))
		if err := os.WriteFile(path, ssh.MarshalAuthorizedKey(key), 0o600); err != nil {
			return nil, err
		}
	}
	here := func(text string) string { return strings.ReplaceAll(text, "/etc/ssh/", dir+"/") }
	if out, err := exec.Command("sh", "-c", here(script)).CombinedOutput(); err != nil || len(out) > 0 {
		return nil, errors.Join(err, fmt.Errorf("first boot of %s: %s", t.Name, out))
	}
	proofs, err := os.ReadFile(here(layout.ProofsPath))
	if w.proofs == nil {
		w.proofs = map[string][]byte{}
	}
	w.proofs[script] = proofs
	return proofs, err
}

// hostKeyScript is the part about host keys of what a machine was told; empty for what is none.
func hostKeyScript(t Thing) (string, error) {
	field := func(of, name string) string {
		fields, _ := t.Inputs[of].(map[string]any)
		text, _ := fields[name].(string)
		return text
	}
	data, _ := t.Inputs["userData"].(string)
	if script := field("metadata", "startup-script"); script != "" {
		return strings.TrimSuffix(script, layout.EtcdDiskScript()), nil
	}
	if encoded := field("extraConfig", "guestinfo.userdata"); encoded != "" {
		decoded, err := base64.StdEncoding.DecodeString(encoded)
		if err != nil {
			return "", err
		}
		data = string(decoded)
	}
	config, err := ReadCloudConfig(data)
	i := slices.IndexFunc(config.Run, func(command string) bool { return strings.Contains(command, layout.ProofsPath) })
	if err != nil || i < 0 {
		return "", err
	}
	return config.Run[i], nil
}
