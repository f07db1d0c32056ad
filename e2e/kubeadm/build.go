package kubeadm

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"clusterctl/components/bundle/recipes"
	"clusterctl/provision/file"
)

// buildRevision is part of the cache key. Raise it when the content of the binaries or images changes.
const buildRevision = 2

// Files in the build directory.
const (
	kubeadmBinary       = "kubeadm"
	copyBinary          = "cp"
	workerArchive       = "worker.tar"
	controlPlaneArchive = "control-plane.tar"
)

// build returns the cache directory that holds kubeadm and the image archives. If it does not exist yet, build
// must run inside a checkout of this project.
func (c *Cluster) build(ctx context.Context) (string, error) {
	parent := filepath.Join(c.options.Cache, "kubeadm")
	dir := filepath.Join(parent, fmt.Sprintf("%s-%.12s-%d", c.options.Version, c.bundle.Digest(), buildRevision))
	if err := os.MkdirAll(parent, 0o755); err != nil {
		return "", err
	}
	lock, err := file.LockDir(ctx, parent, func() error { return nil })
	if err != nil {
		return "", err
	}
	defer func() { _ = lock.Close() }()
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return dir, err
	}
	c.options.Log.InfoContext(ctx, "building kubeadm and the images", "dir", dir)
	staging := filepath.Join(parent, "tmp")
	if err := errors.Join(os.RemoveAll(staging), os.Mkdir(staging, 0o755)); err != nil {
		return "", err
	}
	if err := c.buildKubeadm(ctx, filepath.Join(staging, kubeadmBinary)); err != nil {
		return "", err
	}
	if _, err := runGo(ctx, "build", "-ldflags", "-s -w", "-o", filepath.Join(staging, copyBinary), "clusterctl/e2e/kubeadm/cp"); err != nil {
		return "", err
	}
	if err := c.writeArchives(staging); err != nil {
		return "", err
	}
	return dir, os.Rename(staging, dir)
}

// buildKubeadm builds in a copy of the bundle's Kubernetes module, because go.mod lacks a few of kubeadm's dependencies.
func (c *Cluster) buildKubeadm(ctx context.Context, out string) error {
	root, err := runGo(ctx, "list", "-m", "-f", "{{.Dir}}", "clusterctl")
	if err != nil {
		return fmt.Errorf("find the clusterctl checkout: %w", err)
	}
	major, rest, _ := strings.Cut(strings.TrimPrefix(c.options.Version, "v"), ".")
	minor, _, _ := strings.Cut(rest, ".")
	module, err := os.MkdirTemp("", "clusterctl-kubeadm-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(module) }()
	if err := recipes.Copy(module, filepath.Join(root, "components/kubernetes/build", major+"."+minor)); err != nil {
		return err
	}
	flags := fmt.Sprintf("-s -w -X %[1]s.gitVersion=%[2]s -X %[1]s.gitMajor=%[3]s -X %[1]s.gitMinor=%[4]s",
		"k8s.io/component-base/version", c.options.Version, major, minor)
	_, err = runGo(ctx, "-C", module, "build", "-mod=mod", "-ldflags", flags, "-o", out, "k8s.io/kubernetes/cmd/kubeadm")
	return err
}

// runGo uses the compiler flags of the bundle builder, so that the packages of its build are reused.
func runGo(ctx context.Context, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOWORK=off", "GOFLAGS=-trimpath -gcflags=all=-dwarf=false -buildvcs=false")
	return output(cmd)
}

// output returns a command's trimmed standard output. An error includes its standard error.
func output(cmd *exec.Cmd) (string, error) {
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w: %s", cmd, err, stderr.String())
	}
	return strings.TrimSpace(string(out)), err
}
