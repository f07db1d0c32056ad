package conformance

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"clusterctl/components/bundle"
	"clusterctl/components/conformance"
	"clusterctl/components/release"
	"clusterctl/provision/remedy"
)

// Programs is a directory where the bundle's programs have the names that they are started by.
type Programs string

func (p Programs) path(name string) string { return filepath.Join(string(p), name) }

// Link fills the directory. Not every bundle has the suite.
func (p Programs) Link(b *bundle.Bundle) error {
	for _, name := range []string{"agnhost", "conformance-tools", "e2e.test", "etcd", "ginkgo", "kubectl", "sample-apiserver", conformance.ConntrackServer} {
		a, ok := b.Artifact(name)
		if !ok && name == conformance.ConntrackServer { // older bundles lack it
			continue
		}
		if !ok {
			return remedy.With(fmt.Errorf("the bundle for %s does not include %s", b.Kubernetes, name), remedy.Do("rebuild the bundle with the conformance tests").Run(b.BuildCommand()...).Args("--with", release.Conformance))
		}
		if err := b.Fetch(a); err != nil {
			return err
		}
		blob, err := filepath.Abs(b.Path(a))
		if err != nil {
			return err
		}
		if err := os.Symlink(blob, p.path(name)); err != nil {
			return err
		}
	}
	return os.WriteFile(p.path(registries), []byte(conformance.Registries), 0o600)
}

// registries is the file that says where the suite's images are.
const registries = "registries.yaml"

// command starts a program that knows the images' names.
func (p Programs) command(ctx context.Context, name string, args ...string) *exec.Cmd {
	c := exec.CommandContext(ctx, p.path(name), args...)
	c.Env = append(c.Environ(), "KUBE_TEST_REPO_LIST="+p.path(registries))
	return c
}

// ask returns the lines that a program prints.
func (p Programs) ask(ctx context.Context, name string, args ...string) ([]string, error) {
	out, err := p.command(ctx, name, args...).Output()
	if err != nil {
		return nil, fmt.Errorf("cannot run %s %s: %w", name, strings.Join(args, " "), err)
	}
	return strings.Fields(string(out)), nil
}

// Images makes those that the suite starts on hosts of an architecture, in a directory of their own.
func (p Programs) Images(ctx context.Context, arch string) (Images, error) {
	wanted, err := p.ask(ctx, "e2e.test", "--list-images")
	if err != nil {
		return Images{}, err
	}
	c := conformance.Programs{Arch: arch}
	if c.Names, err = p.ask(ctx, "conformance-tools", "--list"); err != nil {
		return Images{}, err
	}
	for name, content := range map[string]*[]byte{
		"agnhost": &c.Agnhost, "conformance-tools": &c.Tools, "etcd": &c.Etcd, "sample-apiserver": &c.SampleAPIServer,
	} {
		if *content, err = os.ReadFile(p.path(name)); err != nil {
			return Images{}, err
		}
	}
	if c.ConntrackServer, err = os.ReadFile(p.path(conformance.ConntrackServer)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return Images{}, err
	}
	out := Images{dir: p.path("images"), server: p.path("conformance-tools")}
	out.names, err = conformance.WriteImages(out.dir, wanted, c)
	out.Missing = slices.DeleteFunc(wanted, func(name string) bool {
		return slices.Contains(out.names, name) || strings.HasPrefix(name, "invalid.") // tests expect this pull to fail
	})
	return out, err
}
