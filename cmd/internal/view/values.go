package view

import (
	"reflect"
	"strings"
)

// filterValues returns a copy of a result with each of its strings filtered, and an Output that prints it unfiltered. In a
// finished document, a pattern can begin in one value and end in another, and would remove the text between them.
func filterValues[T any](o Output, result T) (Output, T) {
	if filter := o.filter; filter != nil && o.Format != JSON { // printJSON filters each value.
		o.filter = nil
		replaceStrings(reflect.ValueOf(&result).Elem(), func(value string) string {
			return strings.TrimPrefix(filter(" "+value), " ") // The filter keeps known secrets in a single word.
		})
	}
	return o, result
}

// replaceStrings replaces the strings in v's exported fields. It first copies what v shares with other values.
func replaceStrings(v reflect.Value, replace func(string) string) {
	replaced := func(shared reflect.Value) reflect.Value {
		own := reflect.New(shared.Type()).Elem()
		own.Set(shared)
		replaceStrings(own, replace)
		return own
	}
	switch kind := v.Kind(); {
	case !v.CanSet() || v.IsZero():
	case kind == reflect.String:
		v.SetString(replace(v.String()))
	case kind == reflect.Struct:
		for i := range v.NumField() {
			replaceStrings(v.Field(i), replace)
		}
	case kind == reflect.Pointer:
		v.Set(replaced(v.Elem()).Addr())
	case kind == reflect.Interface:
		v.Set(replaced(v.Elem()))
	case kind == reflect.Slice:
		own := reflect.MakeSlice(v.Type(), v.Len(), v.Len())
		for i := range v.Len() {
			own.Index(i).Set(replaced(v.Index(i)))
		}
		v.Set(own)
	case kind == reflect.Map:
		own := reflect.MakeMap(v.Type())
		for key, value := range v.Seq2() {
			own.SetMapIndex(replaced(key), replaced(value))
		}
		v.Set(own)
	}
}
