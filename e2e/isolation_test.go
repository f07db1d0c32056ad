//go:build e2e || soak

package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"clusterctl/e2e/harness"
)

// requireOnlyOwnKeys looks through the mount namespace of a service. It must have exactly the given private keys, in
// their current versions, and the given capabilities.
func requireOnlyOwnKeys(t *testing.T, c *harness.Cluster, host, unit, capabilities string, keys ...string) {
	t.Helper()
	enter := "pid=$(systemctl show --property MainPID --value " + unit + "); test $pid != 0 && cd /proc/$pid/root || exit 1\n"
	found := c.Shell(t, host, enter+`grep -rlsIE -D skip 'PRIVATE KEY|EncryptionConfiguration' etc/kubernetes etc/ssh root var/lib run/clusterctl-views | sort`)
	if got, want := strings.Join(strings.Fields(found), " "), strings.Join(keys, " "); got != want {
		t.Errorf("%s on %s sees the keys %q, want %q", unit, host, got, want)
	}
	if got := c.Shell(t, host, enter+`sed -n 's/^CapBnd:\s*0*//p' /proc/$pid/status`); got != capabilities {
		t.Errorf("%s on %s has the capabilities %q, want %q", unit, host, got, capabilities)
	}
	const escapes = `for socket in run/containerd/containerd.sock run/systemd/private run/dbus/system_bus_socket; do [ ! -e $socket ] || echo $socket; done
for path in etc opt/clusterctl var proc/sys/kernel/core_pattern; do [ ! -w $path ] || echo $path; done`
	if got := c.Shell(t, host, enter+escapes); got != "" {
		t.Errorf("%s on %s can write to:\n%s", unit, host, got)
	}
	harness.Eventually(t, 10*time.Second, unit+" sees the current files", func(ctx context.Context) error {
		out, err := c.TryShell(ctx, host, enter+`for f in $(find etc/kubernetes -type f); do cmp $f /$f || exit 1; done`)
		if err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})
}
