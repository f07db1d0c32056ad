package source

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"sigs.k8s.io/kustomize/api/konfig"
	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/api/types"
	"sigs.k8s.io/kustomize/kyaml/filesys"
	"sigs.k8s.io/yaml"

	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

func isKustomization(name string) bool {
	return slices.Contains(konfig.RecognizedKustomizationFileNames(), name)
}

// kustomizedObjects returns the objects of the kustomization in a directory. The interpreter builds every kustomization, because
// kustomize has no option that keeps it from running Git or sending HTTP requests.
func kustomizedObjects(dir string) ([]object, error) {
	built, err := interpret(context.Background(), dir)
	switch {
	case err != nil:
		return nil, fmt.Errorf("%s: %w", dir, err)
	case built.NotLocal != "":
		return nil, remedy.With(fmt.Errorf("%s %w", built.NotLocal, errNotLocal), remedy.Do("correct the path, or download the resource and reference the local copy"))
	}
	var out []object
	for _, text := range built.Objects {
		if out, err = collect(out, object{at: dir}, text); err != nil {
			return nil, err
		}
	}
	return out, validate(out)
}

var errNotLocal = errors.New("does not exist on this machine, and clusterctl does not fetch remote resources")

// kustomized is the result of the interpreter for a kustomization.
type kustomized struct {
	Objects  []json.RawMessage
	NotLocal string // a source that is missing or remote
}

func kustomize(dir string, served servedFiles) (out kustomized, err error) {
	files := &disk{FileSystem: filesys.MakeFsInMemory(), served: served, limits: spec.KustomizationLimits()}
	built, err := krusty.MakeKustomizer(krusty.MakeDefaultOptions()).Run(files, dir)
	switch {
	case files.refused != nil:
		return out, files.refused
	case files.notLocal != "":
		return kustomized{NotLocal: files.notLocal}, nil
	case errors.Is(err, errNotLocal), errors.Is(err, os.ErrNotExist), err != nil && strings.Contains(err.Error(), exec.ErrNotFound.Error()): // kustomize does not wrap all errors.
		return kustomized{NotLocal: dir + ": a source of the kustomization"}, nil
	case err != nil:
		return out, err
	}
	for _, o := range built.Resources() {
		text, err := o.MarshalJSON()
		if err != nil {
			return out, err
		}
		out.Objects = append(out.Objects, text)
	}
	return out, nil
}

// disk is the file system that kustomize reads. It finds the sources that a kustomization names and this machine lacks,
// for a clearer error than kustomize's. It is not what keeps kustomize from fetching them; see confine.
type disk struct {
	filesys.FileSystem // empty; a build calls only the methods below
	served             servedFiles
	notLocal           string // the kustomization and its missing source
	refused            error  // of a file that exceeds a limit; kustomize does not pass on all errors
	limits             *spec.YAMLLimits
}

func (d *disk) Exists(path string) bool {
	_, err := d.served(fileRequest{Path: path})
	return !errors.Is(err, os.ErrNotExist)
}

func (d *disk) CleanedAbs(path string) (filesys.ConfirmedDir, string, error) {
	file, err := d.served(fileRequest{Path: path})
	if err != nil || file.IsDir {
		return filesys.ConfirmedDir(file.Path), "", err
	}
	return filesys.ConfirmedDir(filepath.Dir(file.Path)), filepath.Base(file.Path), nil
}

func (d *disk) ReadFile(path string) ([]byte, error) {
	file, err := d.served(fileRequest{Path: path, Content: true})
	if file.IsDir {
		return nil, &os.PathError{Op: "read", Path: path, Err: syscall.EISDIR}
	}
	if err != nil {
		if _, missing := d.served(fileRequest{Path: path}); missing == nil { // kustomize would go on to try it as a directory.
			d.refused = cmp.Or(d.refused, err)
		}
		return nil, err
	}
	text := file.Data
	if err := d.checkLimits(path, string(text)); err != nil {
		return nil, err
	}
	var k types.Kustomization
	if !isKustomization(filepath.Base(path)) || yaml.Unmarshal(text, &k) != nil {
		return text, nil // kustomize says what is wrong with a broken one
	}
	for _, p := range slices.Concat(k.Patches, k.PatchesJson6902) {
		if err := d.checkLimits(path+": patch", p.Patch); err != nil {
			return nil, err
		}
	}
	for _, name := range sources(k) {
		if err := d.checkLimits(path+": inline source", name); err != nil {
			return nil, err
		}
		if strings.Contains(name, "\n") || d.Exists(sourcePath(path, name)) {
			continue // it is written out, or a file
		}
		d.notLocal = path + ": " + name
		return nil, errNotLocal
	}
	return text, nil
}

func (d *disk) checkLimits(name, text string) error {
	d.refused = cmp.Or(d.refused, d.limits.Add(name, []byte(text)))
	return d.refused
}

// sourcePath resolves a name in a kustomization as kustomize does.
func sourcePath(kustomization, name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(filepath.Dir(kustomization), name)
}

// sources returns the files and folders that a kustomization names.
func sources(k types.Kustomization) []string {
	out := slices.Concat(k.Resources, k.Bases, k.Components, k.Crds, k.Configurations,
		k.Generators, k.Transformers, k.Validators, []string{k.OpenAPI["path"]})
	for _, p := range k.PatchesStrategicMerge {
		out = append(out, string(p))
	}
	for _, r := range k.Replacements {
		out = append(out, r.Path)
	}
	for _, p := range slices.Concat(k.Patches, k.PatchesJson6902) {
		out = append(out, p.Path)
	}
	generators := make([]types.GeneratorArgs, 0, len(k.ConfigMapGenerator)+len(k.SecretGenerator))
	for _, g := range k.ConfigMapGenerator {
		generators = append(generators, g.GeneratorArgs)
	}
	for _, g := range k.SecretGenerator {
		generators = append(generators, g.GeneratorArgs)
	}
	for _, g := range generators {
		for _, file := range slices.Concat(g.FileSources, g.EnvSources) {
			out = append(out, file[strings.Index(file, "=")+1:]) // KEY=FILE
		}
	}
	return out
}
