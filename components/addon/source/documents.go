package source

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	kjson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/client-go/kubernetes/scheme"

	"clusterctl/components/resource"
	"clusterctl/provision/remedy"
)

// Objects returns the objects of a text in YAML or JSON, in its order. Its name is for errors.
func Objects(name string, text []byte) ([]resource.Resource, error) {
	objects, err := documents(name, text)
	if err != nil {
		return nil, Quiet(err)
	}
	return Reader{}.resources(objects)
}

// separator matches the lines that end a document. Kubernetes' decoder reports no positions, so it is given one
// document at a time.
var separator = regexp.MustCompile(`(?m)^(---.*|\.\.\.([ \t\r].*)?)$`)

// documents returns the objects of a text: those of its documents, and of lists the items.
func documents(name string, text []byte) ([]object, error) {
	var out []object
	start, line := 0, 1
	for _, end := range append(separator.FindAllIndex(text, -1), []int{len(text), len(text)}) {
		document := text[start:end[0]]
		content := bytes.TrimLeft(document, " \t\r\n")
		first := line + bytes.Count(document[:len(document)-len(content)], []byte("\n"))
		values, err := decode(document)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, locateError(err, document, line))
		}
		place := object{at: fmt.Sprintf("%s: line %d", name, first)}
		if len(values) == 1 {
			place.origin = origin{file: name, document: document, line: line}
		}
		for _, value := range values {
			if out, err = collect(out, place, value); err != nil {
				return nil, err
			}
		}
		line += bytes.Count(document, []byte("\n"))
		start = end[1]
		if _, err := yaml.NewYAMLReader(bufio.NewReader(bytes.NewReader(text[end[0]:end[1]]))).Read(); err != nil && !errors.Is(err, io.EOF) {
			return nil, fmt.Errorf("%s: line %d: unexpected text on the same line as the document separator (---)", name, line)
		}
	}
	return out, nil
}

// decode converts a document to JSON. An empty document has no value, and a JSON stream has several.
func decode(document []byte) ([]json.RawMessage, error) {
	var out []json.RawMessage
	for decoder := yaml.NewYAMLOrJSONDecoder(bytes.NewReader(document), 4096); ; {
		var value json.RawMessage
		switch err := decoder.Decode(&value); {
		case errors.Is(err, io.EOF):
			return out, nil
		case err != nil:
			return nil, err
		case len(value) > 0 && string(value) != "null":
			out = append(out, value)
		}
	}
}

// locateError parses an invalid document again at its position in the file, so that the error has the file's line.
func locateError(err error, document []byte, line int) error {
	if again := yaml.Unmarshal(append(bytes.Repeat([]byte("\n"), line-1), document...), new(json.RawMessage)); again != nil {
		return cmp.Or(errors.Unwrap(again), again)
	}
	return fmt.Errorf("line %d: %w", line, err)
}

// collect appends the object that a value is, or the items of a list. o has the position of the value.
func collect(out []object, o object, value json.RawMessage) ([]object, error) {
	at := o.at
	var head struct {
		metav1.TypeMeta
		metav1.ObjectMeta `json:"metadata"`
		Items             json.RawMessage `json:"items"`
	}
	if err := kjson.Unmarshal(value, &head); err != nil && value[0] == '{' {
		return nil, o.explain(head.Kind+" "+head.Name, value, err)
	}
	if head.APIVersion == "" || head.Kind == "" {
		return nil, fmt.Errorf("%s: apiVersion or kind is missing", at)
	}
	if isList := head.Items != nil && strings.HasSuffix(head.Kind, "List"); head.Name != "" && !isList {
		o.Unstructured = &unstructured.Unstructured{}
		return append(out, o), kjson.Unmarshal(value, &o.Object)
	}
	if head.GenerateName != "" {
		return nil, remedy.With(fmt.Errorf("%s: the %s uses generateName, which is not supported", at, head.Kind), remedy.Do("set metadata.name instead"))
	}
	decoded, _ := runtime.Decode(unstructured.UnstructuredJSONScheme, value) // its errors quote the whole object
	list, ok := decoded.(*unstructured.UnstructuredList)
	if !ok {
		return nil, fmt.Errorf("%s: the %s has no name", at, head.Kind)
	}
	for i, item := range list.Items {
		text, err := json.Marshal(item.Object)
		if err == nil {
			place := object{at: fmt.Sprintf("%s, item %d", at, i+1), origin: o.origin}
			place.origin.prefix += fmt.Sprintf("items[%d].", i)
			out, err = collect(out, place, text)
		}
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}

// validate rejects unknown fields and wrong types in built-in kinds, as the API server does for kubectl.
func validate(objects []object) error {
	strict := serializer.NewCodecFactory(scheme.Scheme, serializer.EnableStrict).UniversalDeserializer()
	for _, o := range objects {
		if err := o.checkLabels(); err != nil {
			return err
		}
		if !scheme.Scheme.Recognizes(o.GroupVersionKind()) {
			continue
		}
		delete(o.Object, "status") // never applied
		text, err := o.MarshalJSON()
		if err == nil {
			_, err = runtime.Decode(strict, text)
		}
		if err != nil {
			return o.explain(o.GetKind()+" "+o.GetName(), text, err)
		}
	}
	return nil
}

// quoting matches what a YAML parser says with a part of the text, which may be a secret (go-yaml, decode.go).
var quoting = regexp.MustCompile("(?s)(anchor|map key:|decode \\S+|unmarshal \\S+) ['`m].*")

// Quiet returns an error without what a YAML parser shows of a text.
func Quiet(err error) error {
	if text := err.Error(); quoting.MatchString(text) {
		return errors.New(quoting.ReplaceAllString(text, "$1 ..."))
	}
	return err
}
