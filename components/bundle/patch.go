package bundle

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/module"

	"clusterctl/components/bundle/recipes"
	"clusterctl/components/release"
	"clusterctl/provision/remedy"
)

// upstream is what the go command reports about one version of a module.
type upstream struct{ Version, Time, GoMod, Dir string }

// run runs the go command in dir and returns its standard output.
func (t toolchain) run(ctx context.Context, dir string, args ...string) ([]byte, error) {
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir, cmd.Env, cmd.Stderr = dir, t.environment(dir, false), &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go %s: %w\n%s", strings.Join(args, " "), errors.Join(ctx.Err(), err), lastLines(string(out)+stderr.String(), 10))
	}
	return out, nil
}

// query runs a go command that describes one module version, outside any module.
func (t toolchain) query(ctx context.Context, args ...string) (found upstream, err error) {
	out, err := t.run(ctx, "/", args...)
	if err == nil {
		err = json.Unmarshal(out, &found)
	}
	return found, err
}

// patch is a version of a module that no recipe pins.
type patch struct {
	title, module, version string
	pinned                 string // empty for a library, whose version differs between recipes
}

// lookUpPatch checks that a patch exists and that this toolchain can build it.
func (t toolchain) lookUpPatch(ctx context.Context, p patch) (upstream, error) {
	found, err := t.query(ctx, "list", "-m", "-json", p.module+"@"+p.version)
	if err != nil {
		do := remedy.Do("choose a published patch release, such as %s", p.pinned)
		if p.pinned == "" {
			do = remedy.Do("to list its versions").Run("go", "list", "-m", "-versions", p.module)
		}
		return found, remedy.With(fmt.Errorf("the %s version %s does not exist or cannot be downloaded\n%w", p.title, p.version, err), do)
	}
	text, err := os.ReadFile(found.GoMod) // go list omits the required Go version if it is too new
	if err != nil {
		return found, fmt.Errorf("cannot read the go.mod file of %s %s: %w", p.title, p.version, err)
	}
	m, err := modfile.ParseLax(found.GoMod, text, nil)
	if err != nil || m.Go == nil {
		return found, err
	}
	return found, t.checkGo(p.title+" "+p.version, m.Go.Version)
}

// checkSumDB refuses to download a patch that neither a recipe's go.sum nor Go's checksum database would verify.
func (t toolchain) checkSumDB(ctx context.Context, p patch) error {
	out, err := t.run(ctx, "/", "env", "GOSUMDB", "GONOSUMDB")
	if err != nil {
		return err
	}
	database, exempt, _ := strings.Cut(strings.TrimSpace(string(out)), "\n")
	if database != "off" && !module.MatchPrefixPatterns(exempt, p.module) {
		return nil
	}
	return remedy.With(fmt.Errorf("the sources of %s %s cannot be verified because Go's checksum database is disabled", p.title, p.version),
		remedy.Do("enable the database (check GOSUMDB, GONOSUMDB and GOPRIVATE), or use %s %s, whose checksums are built in", p.title, cmp.Or(p.pinned, "as pinned")))
}

// retarget returns a copy of a component's recipe that builds c.Version instead of the pinned patch, with the raised libraries.
// The copy stays in the store with its go.mod and go.sum, so later builds use the same dependencies.
func (b *builder) retarget(ctx context.Context, c release.Component, raises []module.Version, recipe string) (string, error) {
	sum := sha256.New()
	if err := hashSources(sum, recipe); err != nil {
		return "", err
	}
	for _, l := range raises {
		_, _ = fmt.Fprintln(sum, l)
	}
	dir := filepath.Join(RecipeDir(string(b.store)), fmt.Sprintf("%s-%s-%.8x", c.Name, c.Version, sum.Sum(nil)))
	return dir, recipes.CreateOnce(dir, func(pending string) error {
		if err := recipes.Copy(pending, recipe); err != nil {
			return err
		}
		if c.Module == release.KubernetesModule && b.unpinned(c) {
			source, err := b.tools.query(ctx, "mod", "download", "-json", c.Module+"@"+c.Version)
			if err != nil {
				return err
			}
			if err := rewriteModule(pending, source); err != nil {
				return err
			}
		}
		if err := setVersions(pending, c, raises); err != nil {
			return err
		}
		if _, err := b.tools.run(ctx, pending, "mod", "tidy"); err != nil || c.Module == "" {
			return err
		}
		// The linker sets the version that the binaries report, so running them would not reveal another source.
		selected, err := requiredVersion(pending, c.Module)
		if err == nil && selected != c.Version {
			err = fmt.Errorf("go mod tidy selected %s %s instead of the requested version %s", c.Module, selected, c.Version)
		}
		return err
	})
}

// setVersions makes the go.mod in dir require a component's version and at least the given libraries.
func setVersions(dir string, c release.Component, raises []module.Version) error {
	m, err := readModule(dir)
	if err != nil {
		return err
	}
	raises = slices.DeleteFunc(slices.Clone(raises), func(l module.Version) bool { return !older(libraryVersion(c, m, l.Path), l.Version) })
	for _, r := range m.Require {
		if c.Releases(r.Mod.Path) {
			raises = append(raises, module.Version{Path: r.Mod.Path, Version: c.Version})
		}
	}
	for _, l := range raises {
		err = errors.Join(err, m.AddRequire(l.Path, l.Version))
		if replacement(m, l.Path) != nil {
			err = errors.Join(err, m.AddReplace(l.Path, "", l.Path, l.Version))
		}
	}
	if err != nil {
		return err
	}
	m.Cleanup()
	return os.WriteFile(filepath.Join(dir, "go.mod"), modfile.Format(m.Syntax), 0o644)
}

func replacement(m *modfile.File, path string) *modfile.Replace {
	if i := slices.IndexFunc(m.Replace, func(r *modfile.Replace) bool { return r.Old.Path == path }); i >= 0 {
		return m.Replace[i]
	}
	return nil
}

// libraryVersion returns the version of a library in a component's recipe, or "" if it cannot be raised there. That is
// so for a fork, and for a module that is released with the component, such as Kubernetes' own k8s.io/client-go.
func libraryVersion(c release.Component, m *modfile.File, path string) string {
	i := slices.IndexFunc(m.Require, func(r *modfile.Require) bool { return r.Mod.Path == path })
	r := replacement(m, path)
	switch {
	case i < 0 || c.Releases(path):
		return ""
	case r == nil:
		return m.Require[i].Mod.Version
	case r.New.Path != path || c.Module == release.KubernetesModule && IsStagingModule(path, r.New.Version, c.Version):
		return ""
	}
	return r.New.Version
}

// IsStagingModule reports whether a module is published from the source tree of a Kubernetes version.
func IsStagingModule(path, version, kubernetes string) bool {
	return strings.HasPrefix(path, "k8s.io/") && SameMinor(version, "v0"+strings.TrimPrefix(kubernetes, "v1"))
}

// rewriteModule points the go.mod in dir at another Kubernetes patch, with that patch's staging modules and pins.
func rewriteModule(dir string, source upstream) error {
	ours, err := readModule(dir)
	if err != nil {
		return err
	}
	theirs, err := readModule(source.Dir)
	if err != nil {
		return err
	}
	versions, err := release.UpstreamPins(os.DirFS(source.Dir))
	if err != nil {
		return err
	}
	for _, r := range theirs.Replace {
		if strings.HasPrefix(r.New.Path, "./staging/") { // published as v0.X.Y
			versions[r.Old.Path] = "v0" + strings.TrimPrefix(source.Version, "v1")
		}
	}
	err = ours.AddRequire(release.KubernetesModule, source.Version)
	for _, path := range slices.Sorted(maps.Keys(versions)) {
		err = errors.Join(err, ours.AddReplace(path, "", path, versions[path]))
	}
	if err != nil {
		return err
	}
	ours.Cleanup()
	return os.WriteFile(filepath.Join(dir, "go.mod"), modfile.Format(ours.Syntax), 0o644)
}

func readModule(dir string) (*modfile.File, error) {
	path := filepath.Join(dir, "go.mod")
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	return modfile.Parse(path, text, nil)
}

// requiredVersion returns the version of a dependency of the module in dir.
func requiredVersion(dir, path string) (string, error) {
	m, err := readModule(dir)
	if err != nil {
		return "", err
	}
	for _, r := range m.Require {
		if r.Mod.Path == path {
			return r.Mod.Version, nil
		}
	}
	return "", fmt.Errorf("the go.mod file in %s does not list %s as a dependency", dir, path)
}

// RecipeDir returns the directory of a bundle store that holds extracted and rewritten recipes.
func RecipeDir(store string) string { return filepath.Join(store, "recipes") }
