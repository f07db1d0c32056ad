package source

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"sigs.k8s.io/kustomize/api/konfig"
	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/api/types"
	"sigs.k8s.io/kustomize/kyaml/filesys"
	"sigs.k8s.io/kustomize/kyaml/openapi"
	"sigs.k8s.io/yaml"

	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

func isKustomization(name string) bool {
	return slices.Contains(konfig.RecognizedKustomizationFileNames(), name)
}

// kustomizing is held while kustomize works: it has one schema for all, and a kustomization may bring another.
var kustomizing sync.Mutex

// kustomized returns what the kustomization in a folder gives. It may use what is on this machine, and run no program.
func kustomized(dir string) ([]object, error) {
	kustomizing.Lock()
	defer kustomizing.Unlock()
	if openapi.GetSchemaVersion() != openapi.DefaultOpenAPI {
		openapi.ResetOpenAPI() // it is that of another kustomization
	}
	disk := &disk{FileSystem: filesys.MakeFsOnDisk()}
	built, err := krusty.MakeKustomizer(krusty.MakeDefaultOptions()).Run(disk, dir)
	if disk.refusal != nil {
		return nil, disk.refusal
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}
	var out []object
	for _, o := range built.Resources() {
		text, err := o.MarshalJSON()
		if err != nil {
			return nil, fmt.Errorf("%s: %w", dir, err)
		}
		if out, err = collect(out, object{at: dir}, text); err != nil {
			return nil, err
		}
	}
	return out, nil
}

var errNotLocal = errors.New("does not exist on this machine, and clusterctl does not fetch remote resources")

// disk is that of this machine. A kustomization that names something else cannot be read from it: kustomize would
// fetch whatever is there on that day, with git or over HTTP.
type disk struct {
	filesys.FileSystem
	refusal error // kustomize does not return it
}

func (d *disk) ReadFile(path string) ([]byte, error) {
	text, err := spec.ReadFile(path, spec.MaxTextSize)
	var k types.Kustomization
	if err != nil || !isKustomization(filepath.Base(path)) || yaml.Unmarshal(text, &k) != nil {
		return text, err // kustomize says what is wrong with a broken one
	}
	for _, name := range sources(k) {
		if strings.Contains(name, "\n") || d.Exists(spec.JoinPath(filepath.Dir(path), name)) {
			continue // it is written out, or a file
		}
		d.refusal = remedy.With(fmt.Errorf("%s: %s %w", path, name, errNotLocal),
			"correct the path, or download the resource and reference the local copy")
		return nil, d.refusal
	}
	return text, nil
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
