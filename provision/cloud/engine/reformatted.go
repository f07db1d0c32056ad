package engine

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/pulumi/pulumi/sdk/v3/go/common/apitype"
)

// reformatted reports whether the fields of an update differ only in how the cloud has formatted a JSON document.
func reformatted(m apitype.StepEventMetadata, cloud, program *apitype.StepEventStateMetadata) bool {
	if m.Op != apitype.OpUpdate || len(m.Diffs) == 0 || cloud == nil || program == nil {
		return false
	}
	return !slices.ContainsFunc(m.Diffs, func(path string) bool {
		field := path[:strings.IndexAny(path+".", ".[")]
		have, want := cloud.Outputs[field], program.Inputs[field]
		return has(have, want) || !has(canonical(have), canonical(want))
	})
}

// canonical returns a value whose JSON documents have sorted keys and no white space.
func canonical(value any) any {
	switch value := value.(type) {
	case map[string]any:
		out := map[string]any{}
		for key, v := range value {
			out[key] = canonical(v)
		}
		return out
	case string:
		var document map[string]any
		if json.Unmarshal([]byte(value), &document) == nil {
			text, _ := json.Marshal(document) // It was just decoded.
			return string(text)
		}
	}
	return value
}
