package source

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"clusterctl/components/resource"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// Manifests returns the objects of a file, of the files of a folder without those of folders in it, or what the
// kustomization of a folder gives.
func (r Reader) Manifests(m spec.Manifests) ([]resource.Resource, error) {
	path := spec.JoinPath(r.Dir, m.Path)
	objects, err := r.manifests(path)
	if err != nil {
		return nil, Quiet(err)
	}
	if len(objects) == 0 {
		return nil, fmt.Errorf("%s: no objects found", path)
	}
	return r.finish(objects, m.Namespace)
}

// Check reports invalid content in the files of m. It ignores missing files, which a pipeline may generate before it plans.
func (r Reader) Check(m spec.Manifests) error {
	_, err := r.manifests(spec.JoinPath(r.Dir, m.Path))
	if err == nil || errors.Is(err, os.ErrNotExist) || errors.Is(err, errNotLocal) {
		return nil
	}
	return Quiet(err)
}

func (r Reader) manifests(path string) ([]object, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	dir, names := filepath.Dir(path), []string{filepath.Base(path)}
	if info.IsDir() {
		dir = path
		if names, err = filesOf(path); err != nil {
			return nil, err
		}
	}
	switch {
	case slices.ContainsFunc(names, isKustomization):
		return kustomizedObjects(dir)
	case slices.Contains(names, "Chart.yaml"):
		return nil, remedy.With(errors.New(dir+" is a Helm chart"), remedy.Do("list it in spec.addons.charts"))
	}
	var out []object
	for _, name := range names {
		if info.IsDir() && !slices.Contains([]string{".yaml", ".yml", ".json"}, filepath.Ext(name)) {
			continue
		}
		text, err := spec.ReadText(filepath.Join(dir, name))
		if err != nil {
			return nil, err
		}
		objects, err := parseFile(filepath.Join(dir, name), text)
		if err == nil {
			err = validate(objects)
		}
		if err != nil {
			return nil, err
		}
		out = append(out, objects...)
	}
	return out, nil
}

// parseFile is documents with the limits on YAML files.
func parseFile(name string, text []byte) ([]object, error) {
	if err := spec.FileLimits().Add(name, text); err != nil {
		return nil, err
	}
	return documents(name, text)
}

// filesOf returns the names of the files in a folder, sorted.
func filesOf(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var out []string
	for _, e := range entries {
		if !e.IsDir() {
			out = append(out, e.Name())
		}
	}
	return out, nil
}
