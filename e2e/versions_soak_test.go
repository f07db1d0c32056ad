//go:build soak

package e2e

import (
	"strings"
	"testing"

	"clusterctl/e2e/harness"
)

// versions returns a line for each component on each host, with its version and the version that it emulates.
func versions(t *testing.T, c *harness.Cluster) string {
	t.Helper()
	const script = `for u in etcd kube-apiserver kube-controller-manager kube-scheduler kubelet kube-proxy; do
  pid=$(systemctl show --property=MainPID --value $u)
  [ "$pid" -gt 0 ] || continue
  path=$(tr '\0' '\n' </proc/$pid/cmdline | head -n 1)
  version=${path#/opt/clusterctl/*/}
  echo "$(hostname)" $u ${version%/*} $(tr '\0' '\n' </proc/$pid/cmdline | grep -e --emulated-version)
done`
	var out strings.Builder
	for _, name := range c.Inventory(t).Names() {
		out.WriteString(c.Shell(t, name, script) + "\n")
	}
	return out.String()
}
