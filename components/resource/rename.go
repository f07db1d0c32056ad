package resource

import (
	"bytes"
	"regexp"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// imageField matches a container's image in JSON, and in YAML that a ConfigMap holds.
var imageField = regexp.MustCompile(`(image(?:":"|: ))([\w./:-]+)`)

// RenameImages returns the manifest with each image that is a key of names replaced by its value.
func (m Manifest) RenameImages(names map[string]string) (Manifest, error) {
	text := imageField.ReplaceAllFunc(m.json, func(field []byte) []byte {
		parts := imageField.FindSubmatch(field)
		if name, ok := names[string(parts[2])]; ok {
			return []byte(string(parts[1]) + name)
		}
		return field
	})
	if bytes.Equal(text, m.json) {
		return m, nil
	}
	m.json, m.Object = text, &unstructured.Unstructured{}
	return m, m.Object.UnmarshalJSON(text)
}
