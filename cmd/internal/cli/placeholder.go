package cli

import (
	"errors"
	"os"
	"regexp"
	"strings"

	"clusterctl/provision/remedy"
)

// specPlaceholder matches a suggested command from a package that does not know the path of the spec.
var specPlaceholder = regexp.MustCompile(`\bclusterctl [a-z ]+ SPEC\b`)

// withSpecPath returns the text of err with path in place of the SPEC placeholder. It returns err unless path is a file.
func withSpecPath(err error, path string) error {
	if info, statErr := os.Stat(path); statErr != nil || info.IsDir() {
		return err
	}
	return errors.New(specPlaceholder.ReplaceAllStringFunc(err.Error(), func(command string) string {
		return strings.TrimSuffix(command, "SPEC") + remedy.Word(path)
	}))
}
