package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path"
	"regexp"
	"strings"
)

// carryOut writes the new versions into every file of the project, then has each nested module name what it needs.
func carryOut(raises []raise) error {
	if len(raises) == 0 {
		fmt.Println("Every component has the newest patch release of its minor version.")
		return nil
	}
	names, err := exec.Command("git", "ls-files", "-z").Output()
	if err != nil {
		return fmt.Errorf("git ls-files: %w", err)
	}
	var modules []string
	for name := range strings.SplitSeq(strings.TrimSuffix(string(names), "\x00"), "\x00") {
		changed, err := rewrite(name, raises)
		if err != nil {
			return err
		}
		if changed && path.Base(name) == "go.mod" {
			modules = append(modules, path.Dir(name))
		}
	}
	for _, dir := range modules {
		if err := run(dir, "mod", "tidy"); err != nil {
			return err
		}
	}
	return nil
}

// run has the go command work in a directory.
func run(dir string, args ...string) error {
	cmd := exec.Command("go", args...)
	cmd.Dir, cmd.Stderr = dir, os.Stderr
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("go %s in %s: %w", strings.Join(args, " "), dir, err)
	}
	return nil
}

// rewrite tells whether a file named one of the former versions. Checksums are left to the go command.
func rewrite(name string, raises []raise) (bool, error) {
	info, err := os.Lstat(name)
	if err != nil || !info.Mode().IsRegular() || path.Base(name) == "go.sum" || strings.HasPrefix(name, "cmd/internal/compat/testdata/") { // records of earlier releases
		return false, err
	}
	old, err := os.ReadFile(name)
	if err != nil {
		return false, err
	}
	text := old
	for _, r := range raises {
		if path.Base(name) == "go.mod" {
			text = r.inModule(text)
		} else {
			text = r.inText(text)
		}
	}
	if bytes.Equal(text, old) {
		return false, nil
	}
	return true, os.WriteFile(name, text, info.Mode().Perm())
}

// inText replaces the version, with and without v, and the date of its release.
func (r raise) inText(text []byte) []byte {
	plain := strings.TrimPrefix(r.from.Version, "v")
	named := regexp.MustCompile(`\b(v?)` + regexp.QuoteMeta(plain) + `\b`)
	text = named.ReplaceAll(text, []byte("${1}"+strings.TrimPrefix(r.to.Version, "v")))
	return bytes.ReplaceAll(text, []byte(r.from.Time), []byte(r.to.Time))
}

// inModule replaces the version where a go.mod names the module, or one that is released with it: what Kubernetes
// v1.37.3 is made of are modules v0.37.2 of the same host.
func (r raise) inModule(text []byte) []byte {
	if r.from.Path == "" { // A chart is no module.
		return text
	}
	family, _, _ := strings.Cut(r.from.Path, "/server/") // etcd's
	from, to := r.from.Version, r.to.Version
	if r.from.Path == "k8s.io/kubernetes" {
		text = replaceIn(text, "k8s.io", "v0"+strings.TrimPrefix(from, "v1"), "v0"+strings.TrimPrefix(to, "v1"))
	}
	return replaceIn(text, family, from, to)
}

func replaceIn(text []byte, family, from, to string) []byte {
	line := regexp.MustCompile(`(?m)(\s` + regexp.QuoteMeta(family) + `(?:/\S+)? )` + regexp.QuoteMeta(from) + `\b`)
	return line.ReplaceAll(text, []byte("${1}"+to))
}
