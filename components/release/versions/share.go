package main

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/go-version"

	"clusterctl/components/release"
)

// share gives this program and those of the newest release one version of each library that several are made of, the
// newest that one of them asks for: what is compiled for one is in Go's cache for the next, so a first build takes a third
// less. A raised library may ask for others, so it ends when all agree.
func share() error {
	var before map[string]map[string]string
	for {
		apart, err := disagreements(".")
		if err != nil || len(apart) == 0 {
			return err
		}
		if reflect.DeepEqual(apart, before) {
			var errs []error
			for _, dir := range slices.Sorted(maps.Keys(apart)) {
				for _, library := range slices.Sorted(maps.Keys(apart[dir])) {
					errs = append(errs, fmt.Errorf("cannot set %s to %s in %s, because \"go mod tidy\" reverts the change", library, apart[dir][library], dir))
				}
			}
			return errors.Join(errs...)
		}
		before = apart
		for _, dir := range slices.Sorted(maps.Keys(apart)) {
			edit := []string{"mod", "edit"}
			for _, library := range slices.Sorted(maps.Keys(apart[dir])) {
				fmt.Printf("%-40s %s %s\n", dir, library, apart[dir][library])
				edit = append(edit, "-require="+library+"@"+apart[dir][library])
			}
			if err := run(dir, edit...); err != nil {
				return err
			}
			if err := run(dir, "mod", "tidy"); err != nil {
				return err
			}
		}
	}
}

const cloudController = "components/cloudcontroller/build/"

// keepsOwnLibraries reports whether a component is an optional part that requires newer libraries than Kubernetes, whose
// binaries must not change for it. A cloud controller follows its Kubernetes version instead.
func keepsOwnLibraries(c release.Component) bool {
	return slices.Contains([]string{release.AWS, release.Autoscaler, release.Ingress}, c.Part)
}

// apiLibrary tells which minor version of Kubernetes a module is made for.
const apiLibrary = "k8s.io/apimachinery"

// follow gives each cloud controller the versions that Kubernetes of its minor version is built with, of all that both are
// made of.
func follow() error {
	controllers, err := filepath.Glob(cloudController + "*/go.mod")
	if err != nil {
		return err
	}
	for _, name := range controllers {
		ours, err := required(name)
		if err != nil {
			return err
		}
		theirs, err := required("components/kubernetes/build/" + path.Base(path.Dir(name)) + "/go.mod")
		if err != nil {
			return err
		}
		var same strings.Builder
		for _, library := range slices.Sorted(maps.Keys(ours)) {
			if v := theirs[library]; v != "" {
				fmt.Fprintf(&same, "\t%s => %[1]s %s\n", library, v)
			}
		}
		text, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		text = replaced.ReplaceAllLiteral(text, []byte("\nreplace (\n"+same.String()+")\n"))
		if err := errors.Join(os.WriteFile(name, text, 0o644), run(path.Dir(name), "mod", "tidy")); err != nil {
			return err
		}
	}
	return nil
}

var replaced = regexp.MustCompile(`(?s)\nreplace \(\n.*?\n\)\n`)

// disagreements returns, by module directory, the libraries that the module requires at an older version than another
// module, with the newest version. It considers the libraries that both the CLI and the default Kubernetes version use.
// A library that Kubernetes pins is not shared: it is reported with the pinned version if Kubernetes is built with another.
func disagreements(root string) (map[string]map[string]string, error) {
	r, err := release.For(release.Supported()[0])
	if err != nil {
		return nil, err
	}
	pins, err := upstreamPins(r.Kubernetes)
	if err != nil {
		return nil, err
	}
	modules, err := sharingModules(root, r)
	if err != nil {
		return nil, err
	}
	kube, _ := r.Component("kubernetes")
	ours, theirs, newest := modules["."], modules[kube.Dir], map[string]string{}
	for _, libraries := range modules {
		for library, v := range libraries {
			if pins[library] == "" && ours[library] != "" && theirs[library] != "" && (newest[library] == "" || older(newest[library], v)) {
				newest[library] = v
			}
		}
	}
	out, err := violatedPins(root, r, pins)
	if err != nil {
		return nil, err
	}
	for dir, libraries := range modules {
		for library, v := range libraries {
			if newest[library] == "" || newest[library] == v {
				continue
			}
			if out[dir] == nil {
				out[dir] = map[string]string{}
			}
			out[dir][library] = newest[library]
		}
	}
	return out, nil
}

// sharingModules returns the requirements of the modules that share libraries, by directory: the CLI, the components of a
// release, and the Kubernetes version whose client the CLI uses. Helm can hold that client at an older minor version, so
// the libraries of the Kubernetes project are left out.
func sharingModules(root string, r release.Release) (map[string]map[string]string, error) {
	cli, err := required(path.Join(root, "go.mod"))
	if err != nil {
		return nil, err
	}
	client, err := release.For("v1" + strings.TrimPrefix(cli[apiLibrary], "v0"))
	if err != nil {
		return nil, err
	}
	kube, _ := client.Component("kubernetes")
	modules := map[string]map[string]string{".": cli}
	for _, c := range append([]release.Component{kube}, r.Components...) {
		libraries, err := required(path.Join(root, c.Dir, "go.mod"))
		if err != nil {
			return nil, err
		}
		if shares(libraries, cli[apiLibrary]) && !keepsOwnLibraries(c) {
			modules[c.Dir] = libraries
		}
	}
	for _, libraries := range modules {
		maps.DeleteFunc(libraries, func(library, _ string) bool {
			return strings.HasPrefix(library, "k8s.io/") || strings.HasPrefix(library, "sigs.k8s.io/")
		})
	}
	return modules, nil
}

// shares reports whether a module can share libraries with the CLI. A small module has none of the large ones, and a module
// for a Kubernetes version before the CLI's client keeps its own.
func shares(libraries map[string]string, client string) bool {
	const large = "google.golang.org/protobuf"
	return libraries[large] != "" && (libraries[apiLibrary] == "" || minor(libraries[apiLibrary]) >= minor(client))
}

func minor(v string) int { return release.Minor(version.Must(version.NewVersion(v))) }

func older(a, b string) bool {
	return version.Must(version.NewVersion(a)).LessThan(version.Must(version.NewVersion(b)))
}

// required reads which version a go.mod names of each module; a replacement is none.
func required(name string) (map[string]string, error) {
	text, err := os.ReadFile(name)
	out := map[string]string{}
	for _, m := range requirement.FindAllSubmatch(text, -1) {
		out[string(m[1])] = string(m[2])
	}
	return out, err
}

var requirement = regexp.MustCompile(`(?m)^(?:\s|require )(\S+) (v\S+)`)
