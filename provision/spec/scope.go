package spec

import (
	"reflect"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"clusterctl/provision/remedy"
)

// emptyScope is a field that restricts something, and that the spec sets without a value. Such a field has the tag "omitted",
// which says what happens without it. An empty value must not have that effect: it is what remains when the last entry is deleted.
type emptyScope struct {
	path    *field.Path
	omitted string
}

func isBlank(v reflect.Value) bool {
	if v.Kind() == reflect.Pointer {
		return v.IsNil()
	}
	return v.Len() == 0 || v.Kind() == reflect.String && strings.TrimSpace(v.String()) == ""
}

func (v *validator) checkScopes() {
	for _, s := range v.read.emptyScopes {
		v.add(s.path, "must not be empty", remedy.Do("fill it in, or omit the field to %s", s.omitted))
	}
}
