package main

import (
	"fmt"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/hashicorp/go-version"
	"golang.org/x/mod/modfile"
	modules "golang.org/x/mod/module"

	"clusterctl/components/release"
)

// pluginModule requires the SDKs of the Pulumi plugins, at the plugins' versions.
const pluginModule = "e2e/standin/sdk"

// componentPins returns the upstream components. Those of the newest Kubernetes version may have any release, and those of
// older ones a patch release.
func componentPins() (out []pin, err error) {
	seen := map[string]bool{}
	for i, kubernetes := range release.Pinned() {
		r, err := release.For(kubernetes)
		if err != nil {
			return nil, err
		}
		for _, c := range r.Components {
			if c.Module == "" || c.Part == release.Conformance || seen[c.Name+c.Version] {
				continue
			}
			seen[c.Name+c.Version] = true
			latest := func() (string, error) { return latestOf(c.Module) }
			if i > 0 {
				latest = func() (string, error) {
					found, err := newest(module{Path: c.Module, Version: c.Version})
					return found.Version, err
				}
			}
			out = append(out, pin{c.Name, c.Version, latest})
		}
	}
	return out, nil
}

func chartPins() (out []pin, err error) {
	for _, c := range presetCharts() {
		out = append(out, pin{c.Name, c.Version, func() (string, error) {
			known, err := chartVersions(c)
			return newestRelease(c.Version, known, func(*version.Version) bool { return true }), err
		}})
	}
	return out, nil
}

// pluginPins returns the Pulumi plugins, whose newest release may have a later major version.
func pluginPins() (out []pin, err error) {
	sdks, err := directRequirements(pluginModule)
	for _, sdk := range sdks {
		out = append(out, pin{sdk.Path, sdk.Version, func() (string, error) { return latestOfAnyMajor(sdk) }})
	}
	return out, err
}

func latestOfAnyMajor(m modules.Version) (string, error) {
	latest, err := latestOf(m.Path)
	if err != nil {
		return "", err
	}
	base, _, _ := modules.SplitPathVersion(m.Path)
	for major := version.Must(version.NewSemver(m.Version)).Segments()[0] + 1; ; major++ {
		next, missing := latestOf(fmt.Sprintf("%s/v%d", base, major))
		if missing != nil {
			return latest, nil //nolint:nilerr // The module proxy has no such major version.
		}
		latest = next
	}
}

// libraryPins returns the direct requirements and the tools of this project's own modules. The recipe of an upstream
// component follows upstream's requirements.
func libraryPins() (out []pin, err error) {
	files, err := exec.Command("git", "ls-files", "*go.mod").Output()
	if err != nil {
		return nil, fmt.Errorf("git ls-files: %w", err)
	}
	skipped := []string{pluginModule}
	for _, kubernetes := range release.Pinned() {
		r, err := release.For(kubernetes)
		if err != nil {
			return nil, err
		}
		for _, c := range r.Components {
			if c.Module != "" {
				skipped = append(skipped, c.Dir)
			}
		}
	}
	lookups := map[string]func() (string, error){}
	for file := range strings.FieldsSeq(string(files)) {
		dir := path.Dir(file)
		if slices.Contains(skipped, dir) {
			continue
		}
		libraries, err := directRequirements(dir)
		if err != nil {
			return nil, err
		}
		for _, m := range libraries {
			if lookups[m.Path] == nil {
				lookups[m.Path] = sync.OnceValues(func() (string, error) { return latestOf(m.Path) })
			}
			out = append(out, pin{dir + ":" + m.Path, m.Version, lookups[m.Path]})
		}
	}
	return out, nil
}

// directRequirements returns the modules that a module imports or names as tools.
func directRequirements(dir string) (out []modules.Version, err error) {
	name := path.Join(dir, "go.mod")
	text, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	file, err := modfile.Parse(name, text, nil)
	if err != nil {
		return nil, err
	}
	for _, r := range file.Require {
		isTool := slices.ContainsFunc(file.Tool, func(t *modfile.Tool) bool { return strings.HasPrefix(t.Path+"/", r.Mod.Path+"/") })
		if !r.Indirect || isTool {
			out = append(out, r.Mod)
		}
	}
	return out, nil
}

func latestOf(path string) (string, error) {
	var found module
	err := ask(&found, "list", "-m", "-json", path+"@latest")
	return found.Version, err
}
