package components

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"sync"

	"sigs.k8s.io/yaml"

	"clusterctl/components/resource"
)

// rendered maps the digest of a text's inputs to the text. A run renders the files of each node many times, and YAML takes
// most of that time and memory.
var rendered sync.Map

// renderOnce returns a text that depends only on inputs. The caller must not change it.
func renderOnce(inputs []byte, render func() ([]byte, error)) ([]byte, error) {
	key := sha256.Sum256(inputs)
	if text, ok := rendered.Load(key); ok {
		return text.([]byte), nil
	}
	text, err := render()
	if text = slices.Clip(text); err == nil {
		rendered.Store(key, text)
	}
	return text, err
}

// YAML is a file of the node with v marshalled through its JSON tags.
func (n Node) YAML(path string, v any) (resource.File, error) {
	fields, err := json.Marshal(v)
	if err != nil {
		return resource.File{}, fmt.Errorf("cannot write %s: %w", path, err)
	}
	text, err := renderOnce(fields, func() ([]byte, error) { return yaml.JSONToYAML(fields) })
	if err != nil {
		return resource.File{}, fmt.Errorf("cannot write %s: %w", path, err)
	}
	return resource.File{Host: n.Host.Name, Path: path, Mode: 0o600, Content: text}, nil
}

// JSON is a file with v marshalled as indented JSON.
func JSON(host, path string, v any) (resource.File, error) {
	text, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return resource.File{}, fmt.Errorf("cannot write %s: %w", path, err)
	}
	return resource.File{Host: host, Path: path, Mode: 0o644, Content: append(text, '\n')}, nil
}

// Secret is a file that only root may read and that is never shown.
func Secret(host, path string, content []byte) resource.File {
	return resource.File{Host: host, Path: path, Mode: 0o600, Content: content, Secret: true}
}

// Public is a file that everybody may read.
func Public(host, path string, content []byte) resource.File {
	return resource.File{Host: host, Path: path, Mode: 0o644, Content: content}
}

// Program is an artifact of the bundle at its versioned path, executable.
func (n Node) Program(artifact, component, file string) (resource.Artifact, error) {
	b, err := n.Binary(artifact)
	if err != nil {
		return resource.Artifact{}, err
	}
	return b.At(n.Host.Name, Install(component, b.Version, file), true), nil
}

// At is the artifact at a path of a host.
func (b Binary) At(host, path string, executable bool) resource.Artifact {
	a := resource.Artifact{Host: host, Path: path, Mode: 0o644, SHA256: b.SHA256, Size: b.Size, Version: b.Version, Open: b.Open}
	if executable {
		a.Mode = 0o755
	}
	return a
}
