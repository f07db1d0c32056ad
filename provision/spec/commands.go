package spec

import (
	"fmt"
	"reflect"
	"strings"
)

// Commands returns the commands that the spec can run, by the path of their field without list indexes. Saved plans have
// digests of the result, so its format must not change.
func (c *Cluster) Commands() map[string][]string {
	out := map[string][]string{}
	eachSetField(reflect.ValueOf(c), "", func(path string, f reflect.StructField, value reflect.Value) {
		if isCommand(path, f) && value.Len() > 0 {
			out[path] = append(out[path], fmt.Sprintf("%q", value))
		}
	})
	return out
}

func isCommand(path string, f reflect.StructField) bool {
	return strings.HasSuffix(f.Name, "Command") || f.Name == "Validate" || strings.HasSuffix(path, ".power.start") || strings.HasSuffix(path, ".power.stop")
}

// eachSetField visits the fields below a value that are not zero. Paths omit list indexes.
func eachSetField(v reflect.Value, path string, visit func(path string, f reflect.StructField, value reflect.Value)) {
	switch v.Kind() {
	case reflect.Pointer:
		eachSetField(v.Elem(), path, visit)
	case reflect.Slice:
		for _, item := range v.Seq2() {
			eachSetField(item, path, visit)
		}
	case reflect.Struct:
		for f, value := range v.Fields() {
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			if name == "-" || !f.IsExported() || value.IsZero() {
				continue
			}
			at := strings.Trim(path+"."+name, ".")
			visit(at, f, value)
			eachSetField(value, at, visit)
		}
	}
}
