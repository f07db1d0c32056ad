// Command versions raises every component to the newest patch release of its minor version, wherever the present one is
// named: in the table of releases, nested modules, tests, examples and pages; then what several programs are made of, to
// the newest version that one of them asks for. It prints a line for each; "make versions" runs it in the root of the sources.
// It also raises the charts of the CNI presets. Arguments name the components and presets to raise; the default is all.
// With -outdated, it only lists the pins that are behind, and the arguments name their kinds.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/hashicorp/go-version"

	"clusterctl/components/release"
)

// module is what the go command tells of one version of a module. Time is that of the release, in RFC 3339.
type module struct{ Path, Version, Time string }

// raise is a component's module that has a newer patch release.
type raise struct{ from, to module }

func main() {
	outdated := flag.Bool("outdated", false, "list the pins that are behind, and change nothing")
	flag.Parse()
	var err error
	if *outdated {
		err = listOutdated(os.Stdout, flag.Args())
	} else {
		err = update(flag.Args())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

// update raises the selected components and presets, or all.
func update(selected []string) error {
	wanted := func(name string) bool { return len(selected) == 0 || slices.Contains(selected, name) }
	raises, err := newer(wanted)
	var charts []raise
	if err == nil {
		charts, err = newerCharts(presetCharts(), wanted)
	}
	if err == nil {
		err = carryOut(append(raises, charts...))
	}
	if err == nil {
		err = share()
	}
	if err == nil {
		err = follow()
	}
	return err
}

// newer asks for the newest patch release of everything that is built from a module of others.
func newer(wanted func(name string) bool) ([]raise, error) {
	var raises []raise
	versions := map[string]string{} // by whom they are taken
	seen := map[string]bool{}       // what is built in the directory of another component follows that one
	for _, kubernetes := range release.Pinned() {
		r, err := release.For(kubernetes)
		if err != nil {
			return nil, err
		}
		for _, c := range r.Components {
			known := c.Module == "" || seen[c.Dir] || seen[c.Module+c.Version]
			seen[c.Dir], seen[c.Module+c.Version] = true, true
			if known || !wanted(c.Name) {
				continue
			}
			var next raise
			if err := ask(&next.from, "list", "-m", "-json", c.Module+"@"+c.Version); err != nil {
				return nil, err
			}
			if next.to, err = newest(next.from); err != nil {
				return nil, err
			}
			if other := versions[c.Version]; other != "" && next.to != next.from {
				return nil, fmt.Errorf("cannot update %[1]s automatically, because it shares the version string %[2]s with %[3]s; update %[1]s to %[4]s manually", c.Name, c.Version, other, next.to.Version)
			}
			versions[c.Version] = c.Name
			if next.to != next.from {
				fmt.Printf("%-24s %s to %s\n", c.Name, next.from.Version, next.to.Version)
				raises = append(raises, next)
			}
		}
	}
	return raises, nil
}

// newest gives the newest patch release of a module's minor version.
func newest(from module) (module, error) {
	var known struct{ Versions []string }
	if err := ask(&known, "list", "-m", "-versions", "-json", from.Path); err != nil {
		return module{}, err
	}
	var found module
	return found, ask(&found, "list", "-m", "-json", from.Path+"@"+newestPatch(from.Version, known.Versions))
}

// newestPatch returns the newest release among the known ones that has the minor version of the current one.
func newestPatch(current string, known []string) string {
	return newestRelease(current, known, func(v *version.Version) bool { return release.Minor(v) == minor(current) })
}

// newestRelease returns the newest among the current version and the known releases that are eligible.
func newestRelease(current string, known []string, eligible func(*version.Version) bool) string {
	best := version.Must(version.NewSemver(current))
	for _, text := range known {
		v, err := version.NewSemver(text)
		if err == nil && v.Prerelease() == "" && eligible(v) && v.GreaterThan(best) {
			best = v
		}
	}
	return best.Original()
}

// ask runs the go command and reads the JSON that it prints.
func ask(into any, args ...string) error {
	cmd := exec.Command("go", args...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err == nil {
		err = json.Unmarshal(out, into)
	}
	if err != nil {
		return fmt.Errorf("go %s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(stderr.String()))
	}
	return nil
}
