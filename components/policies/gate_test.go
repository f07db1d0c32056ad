package policies

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

func TestGateRejectsOnlyNewPodsWhileTheUnitIsDown(t *testing.T) {
	const tryAgainLater = 11 // CNI specification, "Error"
	for _, c := range []struct {
		command, systemctl string
		code               int
	}{{"ADD", "true", 0}, {"ADD", "false", tryAgainLater}, {"DEL", "false", 0}, {"CHECK", "false", 0}} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "systemctl"), []byte("#!/bin/sh\n"+c.systemctl), 0o755); err != nil {
			t.Fatal(err)
		}
		cmd := exec.Command("sh", "-c", string(gateScript))
		cmd.Env = []string{"PATH=" + dir + ":" + os.Getenv("PATH"), "CNI_COMMAND=" + c.command}
		out, err := cmd.Output()
		var result struct{ Code int }
		hasResult := json.Unmarshal(out, &result) == nil
		if (err == nil) != (c.code == 0) || result.Code != c.code || hasResult != (c.command == "ADD") {
			t.Errorf("%+v: output %q, error %v", c, out, err)
		}
	}
}
