package spec

import (
	"bufio"
	"bytes"
	"errors"
	"io"

	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
	"sigs.k8s.io/yaml"
)

// CheckSingleDocument refuses a file with several YAML documents. Kubernetes components silently ignore all but the first.
func CheckSingleDocument(text []byte) error {
	reader, documents := utilyaml.NewYAMLReader(bufio.NewReader(bytes.NewReader(text))), 0
	for {
		document, err := reader.Read()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if content, _ := yaml.YAMLToJSON(document); string(content) != "null" {
			documents++
		}
		if documents > 1 {
			return errors.New("the file must contain only one YAML document")
		}
	}
}
