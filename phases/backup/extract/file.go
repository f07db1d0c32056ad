package extract

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
	"sigs.k8s.io/yaml"
)

// managersComment starts the line with an object's field managers. Server-side apply would reject them as a field.
const managersComment = "# managedFields: "

// unsafeInYAML matches the characters that JSON leaves unescaped and that YAML rejects or changes.
var unsafeInYAML = regexp.MustCompile(`[\x{7f}-\x{9f}\x{feff}\x{fffe}\x{ffff}]`)

func escape(text []byte) []byte {
	return unsafeInYAML.ReplaceAllFunc(text, func(char []byte) []byte { return fmt.Appendf(nil, `\u%04x`, bytes.Runes(char)[0]) })
}

// encode returns one YAML document. It uses the JSON subset of YAML if the block style would change a value.
func encode(u *object, managers []metav1.ManagedFieldsEntry) ([]byte, error) {
	exact, err := json.Marshal(u.Object)
	if err != nil {
		return nil, err
	}
	document, _ := yaml.JSONToYAML(escape(exact)) // The comparison covers a failure.
	if back, err := yaml.YAMLToJSON(document); err != nil || !bytes.Equal(back, exact) || !bytes.HasSuffix(document, []byte("\n")) {
		document = append(escape(exact), '\n')
	}
	comment, err := json.Marshal(slices.DeleteFunc(managers, func(m metav1.ManagedFieldsEntry) bool { return m.Subresource == "status" }))
	return fmt.Appendf(nil, "%s%s\n%s", managersComment, escape(comment), document), err
}

// Decode returns the objects of an extracted file, with their field managers.
func Decode(stream []byte) (out []*unstructured.Unstructured, err error) {
	documents := utilyaml.NewYAMLReader(bufio.NewReader(bytes.NewReader(stream)))
	for {
		document, err := documents.Read()
		if errors.Is(err, io.EOF) {
			return out, nil
		}
		text, invalid := yaml.YAMLToJSON(document)
		if err = errors.Join(err, invalid); err == nil && string(text) == "null" {
			continue
		}
		u := &object{}
		if err == nil && u.UnmarshalJSON(text) != nil { // That error quotes the document, which may be a Secret.
			err = errors.New("it is not a Kubernetes object")
		}
		var managers []metav1.ManagedFieldsEntry
		for line := range bytes.Lines(document) {
			if list, found := bytes.CutPrefix(line, []byte(managersComment)); found && err == nil {
				err = json.Unmarshal(list, &managers)
			}
		}
		if err != nil {
			return nil, fmt.Errorf("document %d is invalid: %w", len(out)+1, err)
		}
		u.SetManagedFields(managers)
		out = append(out, u)
	}
}
