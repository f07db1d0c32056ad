package bundle

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"clusterctl/components/release"
	"clusterctl/provision/remedy"
)

// library is C code of this machine that is linked into a program.
type library struct {
	Name    string `json:"name"`
	Version string `json:"version"`
}

// inputs names the tools that a's bytes depend on, and the C libraries that become a part of it. For a
// program with C it also finds out that compiler and libraries are there.
func (t toolchain) inputs(ctx context.Context, a release.Artifact) ([]string, []library, error) {
	if a.Payload != nil {
		p, err := t.payload(ctx, *a.Payload)
		return []string{t.version, sha256Hex(p.archive), fmt.Sprint(p.packages)}, p.packages, err
	}
	if a.Cgo == "" {
		return []string{t.version}, nil, nil
	}
	if t.goarch != runtime.GOARCH {
		return t.crossInputs(ctx, a)
	}
	inputs := []string{t.version}
	for _, args := range [][]string{
		{"gcc", "-dumpfullversion", "-dumpmachine"},
		{"pkg-config", "--modversion", a.Cgo},
		{"getconf", "GNU_LIBC_VERSION"}, // glibc 2.36
	} {
		out, err := exec.CommandContext(ctx, args[0], args[1:]...).Output()
		if err != nil {
			return nil, nil, missingLibrary(a, err)
		}
		inputs = append(inputs, strings.TrimSpace(string(out)))
	}
	libc, version, _ := strings.Cut(inputs[3], " ")
	return inputs, []library{{a.Cgo, inputs[2]}, {libc, version}}, nil
}

func missingLibrary(a release.Artifact, err error) error {
	return remedy.With(fmt.Errorf("building %s requires a C compiler and %s: %w", a.Name, a.Cgo, err), remedy.Do("install them").Run("apt-get", "install", a.Cgo+"-dev", "gcc", "pkg-config"))
}

// compile builds a from the module in dir into the file out. The result is
// static and depends on nothing but what buildKey names.
func (t toolchain) compile(ctx context.Context, dir string, a release.Artifact, out string) error {
	flags := []string{"-s", "-w"}
	if a.Cgo != "" {
		flags = append(flags, "-extldflags", "-static")
	}
	for _, s := range a.Stamps {
		flags = append(flags, "-X", s.Symbol+"="+s.Value)
	}
	args := []string{"build", "-trimpath", "-gcflags=all=-dwarf=false", "-buildvcs=false", "-mod=readonly", "-ldflags", strings.Join(flags, " ")}
	if len(a.Tags) > 0 {
		args = append(args, "-tags", strings.Join(a.Tags, ","))
	}
	cmd := exec.CommandContext(ctx, "go", append(args, "-o", out, a.Package)...)
	cmd.Dir = dir
	cmd.Env = t.environment(filepath.Clean(dir), a.Cgo != "")
	// go passes an interrupt on to the compilers that it runs; a kill would leave them.
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGINT) }
	cmd.WaitDelay = 10 * time.Second
	var output bytes.Buffer
	cmd.Stdout, cmd.Stderr = &output, &output
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("go build %s in %s: %w\n%s", a.Package, dir, errors.Join(ctx.Err(), err), lastLines(output.String(), 20))
	}
	return t.appendPayload(ctx, a, out)
}

// environment is the caller's, without what would change the result. GOFLAGS
// must be set, not empty: go reads an empty one from its settings file.
func (t toolchain) environment(dir string, cgo bool) []string {
	decisive := []string{"GOFLAGS", "GOWORK", "GOTOOLCHAIN", "GOOS", "GOARCH", "GOAMD64", "GOARM64", "GOEXPERIMENT", "GODEBUG", "GO111MODULE",
		"CGO_ENABLED", "CGO_CFLAGS", "CGO_CPPFLAGS", "CGO_LDFLAGS", "CC", "PWD"}
	env := slices.DeleteFunc(append(largeHeap(), os.Environ()...), func(e string) bool {
		name, _, _ := strings.Cut(e, "=")
		return slices.Contains(decisive, name)
	})
	enabled := "0"
	if cgo {
		enabled = "1"
	}
	env = append(env, "GOFLAGS=-mod=readonly", "GOWORK=off", "GOTOOLCHAIN="+t.name, "GOOS="+t.goos, "GOARCH="+t.goarch,
		"GOAMD64=v1", "GOARM64=v8.0", "CGO_ENABLED="+enabled, "CGO_CFLAGS=-g -O2", "CGO_LDFLAGS=-g -O2", "CC=gcc", "PWD="+dir)
	return append(env, t.crossEnvironment()...)
}

// largeHeap returns the defaults that let compilers and linkers collect less garbage, as long as each uses less than a
// third of the memory. They change neither the result nor Go's cache keys. Later entries of an environment override them.
func largeHeap() []string {
	var kib, limit int64
	text, _ := os.ReadFile("/proc/meminfo")
	if _, err := fmt.Sscanf(string(text), "MemTotal: %d", &kib); err != nil {
		return nil
	}
	for _, path := range []string{"/sys/fs/cgroup/memory.max", "/sys/fs/cgroup/memory/memory.limit_in_bytes"} {
		text, _ := os.ReadFile(path)
		if _, err := fmt.Sscan(string(text), &limit); err == nil {
			kib = min(kib, limit>>10)
		}
	}
	return []string{"GOGC=1000", fmt.Sprintf("GOMEMLIMIT=%dKiB", kib/3)}
}

func lastLines(s string, n int) string {
	lines := strings.Split(strings.TrimRight(s, "\n"), "\n")
	return strings.Join(lines[max(0, len(lines)-n):], "\n")
}
