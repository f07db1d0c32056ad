package spec

import "errors"

// CheckSingleDocument refuses a file with several YAML documents. Kubernetes components silently ignore all but the first.
// The caller must have parsed the first document.
func CheckSingleDocument(text []byte) error {
	found := false
	for root, err := range yamlDocuments(text) {
		if err != nil || found && !isNull(root) {
			return errors.New("the file must contain only one YAML document")
		}
		found = found || !isNull(root)
	}
	return nil
}
