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

// autoscaler is not shared. Karpenter requires newer libraries than Kubernetes, whose binaries must not change for an
// optional part.
const autoscaler = "components/autoscaler/build/"

// schedulerTypes is not shared. The CLI compiles only one small package of it, and a change to the go.mod file of Kubernetes
// changes its binaries, which restarts them on every cluster.
const schedulerTypes = "k8s.io/kube-scheduler"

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

// disagreements gives by the directory of a go.mod which libraries it names at an older version than another one does, with
// the newest. Libraries are what this program and Kubernetes are both made of. A library that Kubernetes pins is not shared:
// it is reported with the pinned version if Kubernetes is built with another.
func disagreements(root string) (map[string]map[string]string, error) {
	r, err := release.For(release.Supported()[0])
	if err != nil {
		return nil, err
	}
	pins, err := upstreamPins(r.Kubernetes)
	if err != nil {
		return nil, err
	}
	kube, _ := r.Component("kubernetes")
	modules := map[string]map[string]string{}
	for _, c := range append([]release.Component{{Dir: "."}}, r.Components...) {
		if modules[c.Dir], err = required(path.Join(root, c.Dir, "go.mod")); err != nil {
			return nil, err
		}
	}
	ours, theirs, newest := modules["."], modules[kube.Dir], map[string]string{}
	for dir, libraries := range modules {
		if !shares(libraries, theirs) || strings.HasPrefix(dir, cloudController) || strings.HasPrefix(dir, autoscaler) {
			delete(modules, dir)
			continue
		}
		for library, v := range libraries {
			if pins[library] == "" && library != schedulerTypes && ours[library] != "" && theirs[library] != "" && (newest[library] == "" || older(newest[library], v)) {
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

// shares tells whether a module can have the libraries of Kubernetes: small ones have none of the large ones, and what is
// made for another minor version of Kubernetes has its own.
func shares(libraries, kubernetes map[string]string) bool {
	const large, api = "google.golang.org/protobuf", "k8s.io/apimachinery"
	return libraries[large] != "" && (libraries[api] == "" || minor(libraries[api]) == minor(kubernetes[api]))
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
