package source

import (
	"bytes"
	"cmp"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
	"k8s.io/apimachinery/pkg/api/validate/content"
	"k8s.io/apimachinery/pkg/runtime"
	strictjson "sigs.k8s.io/json"

	"clusterctl/provision/remedy"
)

// origin is the position of an object in its file. Kubernetes' decoders report no lines, so errors are located afterwards.
type origin struct {
	file     string
	document []byte // nil if the object has no position of its own, as in the output of kustomize
	line     int    // on which the document starts
	prefix   string // path of the object in the document, such as "items[2]."
}

// explain adds the field and its line to an error from decoding the JSON text. The result contains no value of the object.
func (o object) explain(title string, text []byte, err error) error {
	var path string
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		// The offset is relative for a type with its own decoder, such as IntOrString.
		if path = pathAt(text, wrong.Offset); !strings.Contains(path, wrong.Field[strings.LastIndex(wrong.Field, ".")+1:]) {
			path = wrong.Field
		}
		err = typeError(path, wrong)
	} else if strict, ok := runtime.AsStrictDecodingError(err); ok {
		if field, ok := errors.AsType[strictjson.FieldError](errors.Join(strict.Errors()...)); ok {
			path = field.FieldPath()
		}
	}
	return o.locate(title, path, err)
}

// checkLabels rejects the labels that the API server rejects.
func (o object) checkLabels() error {
	labels := o.GetLabels()
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		if problems := append(content.IsLabelKey(key), content.IsLabelValue(labels[key])...); len(problems) > 0 {
			path := "metadata.labels." + key
			return o.locate(o.GetKind()+" "+o.GetName(), path, fmt.Errorf("%s: %s", path, problems[0]))
		}
	}
	return nil
}

// locate prefixes err with the file, the line of the field at path, and the object's title.
func (o object) locate(title, path string, err error) error {
	if title = strings.TrimSpace(title); title != "" {
		err = fmt.Errorf("%s: %w", title, err)
	}
	var root yaml.Node
	if path != "" && yaml.Unmarshal(o.origin.document, &root) == nil && len(root.Content) == 1 {
		if line := lineOf(root.Content[0], "."+o.origin.prefix+path); line > 0 {
			return fmt.Errorf("%s: line %d: %w", o.origin.file, o.origin.line+line-1, err)
		}
	}
	return fmt.Errorf("%s: %w", o.at, err)
}

func typeError(path string, wrong *json.UnmarshalTypeError) error {
	kind, _, _ := strings.Cut(wrong.Value, " ") // a number is followed by its digits
	got := cmp.Or(map[string]string{"bool": "boolean", "array": "list", "object": "map"}[kind], kind)
	var want string
	switch wrong.Type.Kind() {
	case reflect.String:
		if want = "a string"; kind == "number" || kind == "bool" {
			return remedy.With(fmt.Errorf("%s must be a string, not a %s", path, got), remedy.Do("put the value in quotes"))
		}
	case reflect.Bool:
		want = "true or false"
	case reflect.Map, reflect.Struct:
		want = "a map"
	case reflect.Slice:
		if want = "a list"; wrong.Type.Elem().Kind() == reflect.Uint8 {
			want = "a base64 string"
		}
	default:
		if want = "a number"; kind == "number" {
			return fmt.Errorf("%s is not a valid %s", path, wrong.Type.Kind())
		}
	}
	return fmt.Errorf("%s must be %s, not a %s", path, want, got)
}

// pathAt returns the path of the JSON value whose first token ends at offset.
func pathAt(text []byte, offset int64) string {
	decoder := jsontext.NewDecoder(bytes.NewReader(text), jsontext.AllowDuplicateNames(true))
	for decoder.InputOffset() < offset {
		if _, err := decoder.ReadToken(); err != nil {
			break
		}
	}
	path := ""
	for level, name := range slices.Collect(decoder.StackPointer().Tokens()) {
		if kind, _ := decoder.StackIndex(level + 1); kind == '[' {
			path += "[" + name + "]"
		} else {
			path += "." + name
		}
	}
	return strings.TrimPrefix(path, ".")
}

// lineOf returns the line of a path such as ".spec.ports[0].name" below node, or 0. Keys may contain dots.
func lineOf(node *yaml.Node, path string) int {
	node = cmp.Or(node.Alias, node)
	for i, child := range node.Content {
		step, value := fmt.Sprintf("[%d]", i), child
		if node.Kind == yaml.MappingNode {
			if i%2 == 1 {
				continue
			}
			step, value = "."+child.Value, node.Content[i+1]
		}
		if step == path {
			return child.Line
		}
		if rest, ok := strings.CutPrefix(path, step); ok {
			if line := lineOf(value, rest); line > 0 {
				return line
			}
		}
	}
	return 0
}
