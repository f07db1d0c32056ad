package bundle

import (
	"context"
	"errors"
	"fmt"
	"go/version"
	"path/filepath"
	"runtime"
	"slices"
	"time"

	"clusterctl/components/release"
	"clusterctl/provision/remedy"
)

// CheckBuild reports every missing prerequisite of Build, without compiling or writing to the store.
// It returns a rough estimate of the build time with an empty Go cache.
func CheckBuild(ctx context.Context, o Options) (time.Duration, error) {
	r, err := release.For(o.Kubernetes)
	if err != nil {
		return 0, err
	}
	b, err := newBuilder(ctx, r, o)
	if err != nil {
		return 0, err
	}
	var work time.Duration
	for _, c := range b.release.Components {
		work += max(compileTime[c.Name], 15*time.Second)
	}
	return wallTime(work), nil
}

// compileTime is the approximate CPU time of the large components.
var compileTime = map[string]time.Duration{
	"kubernetes": 14 * time.Minute, "etcd": time.Minute, "containerd": 2 * time.Minute, "conformance": 6 * time.Minute,
	"aws-cloud-controller-manager": 8 * time.Minute, "traefik": 10 * time.Minute, "pulumi": 10 * time.Minute,
}

// wallTime assumes that downloads and linking keep a build from using more than eight CPUs.
func wallTime(cpu time.Duration) time.Duration { return cpu / time.Duration(min(runtime.NumCPU(), 8)) }

// newBuilder selects the components to build and checks all their prerequisites.
func newBuilder(ctx context.Context, r release.Release, o Options) (*builder, error) {
	if o.OS != "linux" {
		return nil, fmt.Errorf("operating system %q is not supported: hosts must run Linux", o.OS)
	}
	if err := checkBuildOS(runtime.GOOS); err != nil {
		return nil, err
	}
	dir, err := filepath.Abs(o.Dir)
	if err != nil {
		return nil, err
	}
	tools, noGo := findToolchain(ctx, o.OS, o.Arch)
	b := &builder{store: store(dir), tools: tools, options: o, release: r}
	if noGo == nil {
		b.keepToolchain(ctx)
	}
	b.release.Components = b.wanted(r)
	if o.Extend {
		if b.base, err = Open(dir, r.Kubernetes, o.OS, o.Arch); err != nil {
			return nil, err
		}
		b.release.Components = slices.DeleteFunc(b.release.Components, func(c release.Component) bool {
			return !slices.Contains(o.With, c.Part) || slices.ContainsFunc(b.base.Components, func(have Component) bool { return have.Name == c.Name })
		})
	}
	if err := b.choose(r); err != nil {
		return nil, err
	}
	_, noEmulator := emulator(o.OS, o.Arch)
	problems := []error{noGo, noEmulator}
	var modules []string
	for _, c := range b.release.Components {
		modules = append(modules, b.recipe(c))
		for _, a := range c.Artifacts {
			_, _, err := tools.inputs(ctx, a)
			problems = append(problems, err)
		}
	}
	if noGo == nil {
		problems = append(problems, tools.checkModules("the bundle", modules...), b.checkPatches(ctx))
	}
	return b, errors.Join(problems...)
}

func checkBuildOS(goos string) error {
	if goos == "linux" {
		return nil
	}
	return remedy.With(fmt.Errorf("bundles cannot be built on %s", goos),
		remedy.Do("build the bundle on Linux and import it on this machine (docs/guides/air-gapped.md)"))
}

func (b *builder) recipe(c release.Component) string {
	return filepath.Join(b.options.Root, filepath.FromSlash(c.Dir))
}

// unpinned reports whether a component is built from another patch than its recipe pins.
func (b *builder) unpinned(c release.Component) bool { return c.Version != b.pins[c.Name] }

// checkPatches checks the unpinned patches and raised libraries, and records the release date of Kubernetes.
func (b *builder) checkPatches(ctx context.Context) error {
	var patches []patch
	for _, c := range b.release.Components {
		if title := c.Name; b.unpinned(c) {
			if c.Module == release.KubernetesModule {
				title = "Kubernetes"
			}
			patches = append(patches, patch{title, c.Module, c.Version, b.pins[c.Name]})
		}
		raises, err := b.raises(c)
		if err != nil {
			return err
		}
		for _, l := range raises {
			patches = append(patches, patch{title: l.Path, module: l.Path, version: l.Version})
		}
	}
	var problems []error
	for i, p := range patches {
		if slices.Contains(patches[:i], p) {
			continue
		}
		if err := b.tools.checkSumDB(ctx, p); err != nil {
			return err
		}
		found, err := b.tools.lookUpPatch(ctx, p)
		if problems = append(problems, err); p.module == release.KubernetesModule {
			b.release = b.release.WithDate(found.Time)
		}
	}
	return errors.Join(problems...)
}

// checkModules checks the toolchain against the newest Go version that any of the modules requires.
func (t toolchain) checkModules(subject string, dirs ...string) error {
	need := ""
	for _, dir := range dirs {
		m, err := readModule(dir)
		if err != nil {
			return err
		}
		if m.Go != nil && version.Compare("go"+m.Go.Version, "go"+need) > 0 {
			need = m.Go.Version
		}
	}
	return t.checkGo(subject, need)
}
