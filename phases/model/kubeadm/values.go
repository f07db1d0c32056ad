package kubeadm

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// walk calls visit for each value of a decoded document that is not a map.
func walk(at []string, value any, visit func(at []string, value any)) {
	fields, ok := value.(map[string]any)
	if !ok {
		visit(slices.Clone(at), value)
	}
	for name, field := range fields {
		walk(append(at, name), field, visit)
	}
}

// flatten returns the fields that a value has in JSON, by their dotted paths. A list is one field.
func flatten(value any) map[string]string {
	var decoded any
	text, _ := json.Marshal(value) // All callers pass decoded documents or spec types.
	_ = json.Unmarshal(text, &decoded)
	out := map[string]string{}
	walk(nil, decoded, func(at []string, value any) { out[strings.Join(at, ".")] = scalar(value) })
	return out
}

// scalar formats a value as a flag would have it. The items of a list are joined with commas.
func scalar(value any) string {
	switch v := value.(type) {
	case nil:
		return ""
	case float64:
		return strconv.FormatFloat(v, 'f', -1, 64)
	case map[string]any:
		text, _ := json.Marshal(v) // It was decoded.
		return string(text)
	case []any:
		items := make([]string, len(v))
		for i, item := range v {
			items[i] = scalar(item)
		}
		return strings.Join(items, ",")
	}
	return fmt.Sprint(value)
}

// differences returns the sorted keys whose values differ. A missing key counts as empty.
func differences(a, b map[string]string) []string {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	slices.Sort(keys)
	return slices.DeleteFunc(slices.Compact(keys), func(key string) bool { return a[key] == b[key] })
}
