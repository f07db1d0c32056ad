package source

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"helm.sh/helm/v4/pkg/chart/loader/archive"
	chart "helm.sh/helm/v4/pkg/chart/v2"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"helm.sh/helm/v4/pkg/ignore"

	"clusterctl/provision/spec"
)

// privateFiles returns the spec's own files, and those from which it reads secrets.
func privateFiles(c *spec.Cluster) []string {
	out := append(c.Bases(), c.File)
	for _, in := range c.SecretInputs() {
		name := c.Beside(in.Path)
		if rest, inHome := strings.CutPrefix(name, "~/"); inHome {
			home, _ := os.UserHomeDir() // Without one, nothing else can read the file either.
			name = filepath.Join(home, rest)
		}
		out = append(out, name)
	}
	return out
}

// loadDirectory is Helm's loader.LoadDir without the files that can hold the operator's secrets. Helm stores every file of a
// chart in the release's Secret, which others can read.
func (r Reader) loadDirectory(dir string) (*chart.Chart, error) {
	root, err := resolve(dir)
	if err != nil {
		return nil, err
	}
	rules, err := spec.ReadFile(filepath.Join(root, ignore.HelmIgnore), spec.MaxTextSize)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	d := chartDirectory{root: root}
	if d.rules, err = ignore.Parse(bytes.NewReader(rules)); err != nil {
		return nil, err
	}
	d.rules.AddDefaults()
	for _, name := range r.Private {
		if info, err := os.Stat(name); err == nil {
			d.private = append(d.private, info)
		}
	}
	if err := d.addDirectory(""); err != nil {
		return nil, err
	}
	return loader.LoadFiles(d.files)
}

// chartDirectory collects the files of a chart. The arguments of its methods are relative to root.
type chartDirectory struct {
	root    string // absolute, without symbolic links
	rules   *ignore.Rules
	private []fs.FileInfo
	files   []*archive.BufferedFile
	size    int64
}

func (d *chartDirectory) addDirectory(name string) error {
	entries, err := os.ReadDir(filepath.Join(d.root, name))
	if err != nil {
		return err
	}
	for _, e := range entries {
		if isPrivateDirectory(e.Name()) {
			continue
		}
		if err := d.add(path.Join(name, e.Name())); err != nil {
			return err
		}
	}
	return nil
}

func (d *chartDirectory) add(name string) error {
	location := filepath.Join(d.root, name)
	info, err := os.Stat(location)
	if err != nil {
		return err
	}
	if d.rules.Ignore(name, info) {
		return nil
	}
	if private, err := d.leadsToPrivateFile(location, info); err != nil || private {
		return err
	}
	if info.IsDir() {
		return d.addDirectory(name)
	}
	if err := spec.CheckRegular(location); err != nil {
		return err
	}
	if d.size += info.Size(); d.size > archive.MaxDecompressedChartSize {
		return fmt.Errorf("the chart is larger than %d MiB", archive.MaxDecompressedChartSize>>20)
	}
	data, err := spec.ReadFile(location, archive.MaxDecompressedChartSize)
	d.files = append(d.files, &archive.BufferedFile{Name: name, Data: bytes.TrimPrefix(data, []byte("\ufeff"))})
	return err
}

// leadsToPrivateFile follows symbolic links. A directory that contains the chart itself is not private.
func (d *chartDirectory) leadsToPrivateFile(location string, info fs.FileInfo) (bool, error) {
	if slices.ContainsFunc(d.private, func(private fs.FileInfo) bool { return os.SameFile(private, info) }) {
		return true, nil
	}
	target, err := filepath.EvalSymlinks(location)
	if err != nil {
		return false, err
	}
	relative, err := filepath.Rel(d.root, target)
	return slices.ContainsFunc(strings.Split(relative, "/"), isPrivateDirectory), err
}

// isPrivateDirectory reports whether a name is that of the clusters' states, or of Git's credentials and history.
func isPrivateDirectory(name string) bool { return name == ".clusterctl" || name == ".git" }
