package harness

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"clusterctl/provision/fanout"
	"clusterctl/provision/inventory"
)

// collect keeps what explains a failure: journals and units of all hosts that answer.
func (c *Cluster) collect(t *testing.T) {
	inv, found, err := c.State().Inventory()
	if err != nil || !found {
		t.Logf("nothing to collect of cluster %s: %v", c.Name, err)
		return
	}
	collectHosts(t, c.Name, inv, hostDiagnostics(), c.TryShell)
}

// hostDiagnostics returns scripts by the name of the file that receives their output.
func hostDiagnostics() map[string]string {
	return map[string]string{
		"journal": "journalctl --boot --no-pager --output short-precise",
		"units":   "systemctl list-units --all --no-pager; systemctl --failed --no-pager",
		"network": "ip -br address; ip route; ss -tlnp; cat /etc/resolv.conf",
		"pods":    "crictl ps -a; crictl pods",
	}
}

func collectHosts(t *testing.T, cluster string, inv inventory.Inventory, scripts map[string]string, shell func(ctx context.Context, host, script string) (string, error)) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	dir := filepath.Join(Paths.Failures, t.Name(), cluster)
	for file, script := range scripts {
		err := fanout.Each(ctx, len(inv.Hosts), inv.Hosts, func(_ int, h inventory.Host) error {
			out, err := shell(ctx, h.Name, script)
			if err != nil {
				out += "\n" + err.Error() + "\n"
			}
			return keep(filepath.Join(dir, h.Name, file+".txt"), []byte(out))
		})
		if err != nil {
			t.Log(err)
		}
	}
	if data, err := os.ReadFile(CommandLog()); err == nil {
		if err := keep(filepath.Join(dir, "commands.log"), bytes.Clone(data)); err != nil {
			t.Log(err)
		}
	}
	t.Logf("journals and units are in %s", dir)
}

func keep(path string, data []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return os.WriteFile(path, data, 0o600)
}
