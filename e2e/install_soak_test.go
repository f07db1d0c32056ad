//go:build soak

package e2e

import (
	"runtime"
	"testing"

	"clusterctl/e2e/harness"
)

// TestInstallationFromSourceAndFromAPackage runs in a fresh clone.
func TestInstallationFromSourceAndFromAPackage(t *testing.T) {
	dir := t.TempDir()
	cloneCheckout(t, dir)
	sh := userShell(t, dir, t.TempDir())
	sh(`make install; test "$(command -v clusterctl)" = "$PREFIX/bin/clusterctl"`).Exits(t, 0)
	installed := sh("clusterctl version").Exits(t, 0).Says(t, runtime.Version()).Stdout

	sh(`make dist PLATFORMS=linux-amd64
cd dist; sha256sum --check SHA256SUMS
mkdir -p "$PREFIX/root/var/lib/dpkg"
dpkg --root "$PREFIX/root" --log /dev/null --install clusterctl_*_amd64.deb`).Exits(t, 0)
	if packaged := sh(`"$PREFIX/root/usr/bin/clusterctl" version`).Exits(t, 0).Stdout; packaged != installed {
		t.Errorf("the package has\n%s\nbut make install gave\n%s", packaged, installed)
	}
	sh(`cd "$PREFIX"; root/usr/bin/clusterctl bundle build --kubernetes `+harness.KubernetesVersion).Exits(t, 0) // It needs no checkout.
	sh(`make uninstall clean; test -z "$(find "$PREFIX/bin" "$PREFIX/share" -type f)"; test ! -e bin; test ! -e dist`).Exits(t, 0)
}
