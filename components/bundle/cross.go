package bundle

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"runtime"
	"strings"

	"clusterctl/components/release"
	"clusterctl/provision/remedy"
)

// gnuArch maps Go's architecture names to those of gcc and QEMU.
var gnuArch = map[string]string{"amd64": "x86_64", "arm64": "aarch64"}

// emulator returns the path of the qemu-user binary that runs binaries of a platform, or "" if they run natively.
func emulator(goos, goarch string) (string, error) {
	if goos != runtime.GOOS {
		return "", fmt.Errorf("%s binaries do not run on %s", goos, runtime.GOOS)
	}
	if goarch == runtime.GOARCH {
		return "", nil
	}
	name := "qemu-" + gnuArch[goarch]
	for _, candidate := range []string{name, name + "-static"} {
		if path, err := exec.LookPath(candidate); err == nil {
			return path, nil
		}
	}
	return "", remedy.With(fmt.Errorf("cannot run %s binaries without %s", goarch, name), remedy.Do("install the emulator").Run("apt-get", "install", "qemu-user"))
}

// Runnable returns why this machine cannot run the bundle's binaries, or nil if it can. Verify then skips the version checks.
func (b *Bundle) Runnable() error {
	_, err := emulator(b.OS, b.Arch)
	return err
}

func (t toolchain) triplet() string { return gnuArch[t.goarch] + "-linux-gnu" }

// crossEnvironment selects the C compiler and libraries of another architecture, in Debian's multiarch layout.
func (t toolchain) crossEnvironment() []string {
	if t.goarch == runtime.GOARCH {
		return nil
	}
	return []string{"CC=" + t.triplet() + "-gcc", "PKG_CONFIG_PATH=", "PKG_CONFIG_LIBDIR=/usr/lib/" + t.triplet() + "/pkgconfig"}
}

// crossInputs is inputs for a cgo binary of another architecture: it names the target's compiler and libraries.
func (t toolchain) crossInputs(ctx context.Context, a release.Artifact) ([]string, []library, error) {
	var failed error
	lastLine := func(stdin, name string, args ...string) string {
		cmd := exec.CommandContext(ctx, name, args...)
		cmd.Env, cmd.Stdin = append(cmd.Environ(), t.crossEnvironment()...), strings.NewReader(stdin)
		out, err := cmd.Output()
		if failed == nil && err != nil {
			failed = errors.Join(ctx.Err(), fmt.Errorf("%s: %w", name, err))
		}
		return lastLines(string(out), 1)
	}
	cc := t.triplet() + "-gcc"
	compiler := lastLine("", cc, "-dumpfullversion")
	lib := lastLine("", "pkg-config", "--modversion", a.Cgo)
	libc := strings.ReplaceAll(lastLine("#include <features.h>\n__GLIBC__ __GLIBC_MINOR__\n", cc, "-E", "-P", "-"), " ", ".")
	if failed != nil {
		packages := fmt.Sprintf("gcc-%s libc6-dev-%s-cross %s-dev:%[2]s pkg-config", strings.ReplaceAll(t.triplet(), "_", "-"), t.goarch, a.Cgo)
		return nil, nil, remedy.With(fmt.Errorf("building %s requires a C cross-compiler and %s for %s: %w", a.Name, a.Cgo, t.goarch, failed),
			remedy.Do("install the cross toolchain").RunScript("dpkg --add-architecture %s && apt-get update && apt-get install "+packages, t.goarch))
	}
	return []string{t.version, cc, compiler, lib, libc}, []library{{a.Cgo, lib}, {"glibc", libc}}, nil
}
