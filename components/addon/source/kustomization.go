package source

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"sigs.k8s.io/kustomize/api/konfig"
	"sigs.k8s.io/kustomize/api/types"
	"sigs.k8s.io/kustomize/kyaml/filesys"
	"sigs.k8s.io/yaml"

	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

func isKustomization(name string) bool {
	return slices.Contains(konfig.RecognizedKustomizationFileNames(), name)
}

// kustomized returns the objects of the kustomization in a directory. It runs this binary as KustomizerName, with an
// empty environment, because kustomize has no option that keeps it from running Git or sending HTTP requests.
func (r Reader) kustomized(dir string) ([]object, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("cannot start kustomize: %w", err)
	}
	child := &exec.Cmd{Path: self, Args: []string{KustomizerName, kustomizerFlag, dir}, Env: []string{}}
	text, err := child.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		reason, _, _ := strings.Cut(string(exit.Stderr), "\n")
		return nil, fmt.Errorf("%s: kustomize ended with %w: %s", dir, err, reason)
	}
	var built kustomizerResult
	if err == nil {
		err = json.Unmarshal(text, &built)
	}
	switch {
	case err != nil:
		return nil, fmt.Errorf("%s: cannot run kustomize: %w", dir, err)
	case r.Private != nil && !r.Private(dir) && slices.ContainsFunc(built.Read, r.Private): // An error could quote the file.
		return nil, remedy.With(fmt.Errorf("%s: the kustomization reads a file that is not one of the checkout's own", dir), "copy what it needs into the checkout")
	case built.NotLocal != "":
		return nil, remedy.With(fmt.Errorf("%s %w", built.NotLocal, errNotLocal), "correct the path, or download the resource and reference the local copy")
	case built.Error != "":
		return nil, fmt.Errorf("%s: %s", dir, built.Error)
	}
	var out []object
	for _, text := range built.Objects {
		if out, err = collect(out, object{at: dir}, text); err != nil {
			return nil, err
		}
	}
	return out, nil
}

var errNotLocal = errors.New("does not exist on this machine, and clusterctl does not fetch remote resources")

// disk is the file system that kustomize reads. It finds the sources that a kustomization names and this machine lacks,
// for a clearer error than kustomize's. It is not what keeps kustomize from fetching them; see confine.
type disk struct {
	filesys.FileSystem
	read     []string // the files that kustomize asked for
	notLocal string   // the kustomization and its missing source
}

func (d *disk) ReadFile(path string) ([]byte, error) {
	d.read = append(d.read, path)
	text, err := spec.ReadFile(path, spec.MaxTextSize)
	var k types.Kustomization
	if err != nil || !isKustomization(filepath.Base(path)) || yaml.Unmarshal(text, &k) != nil {
		return text, err // kustomize says what is wrong with a broken one
	}
	for _, name := range sources(k) {
		if strings.Contains(name, "\n") || d.Exists(spec.JoinPath(filepath.Dir(path), name)) {
			continue // it is written out, or a file
		}
		d.notLocal = path + ": " + name
		return nil, errNotLocal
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
