package cloud

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"clusterctl/provision/cloud/engine"
)

// refine corrects the provider's diff of a host. Providers name only top-level fields, which does not distinguish a
// disk's tags from its size, and they miss changes to settings that apply only at creation.
func (k *known) refine(s engine.Step) engine.Step {
	if !isHost(*k, s) || !slices.Contains([]engine.Op{engine.Same, engine.Update, engine.Replace}, s.Op) {
		return s
	}
	changed := changedPaths(s.Old, s.New)
	s.Fields, s.Forcing = expand(s.Fields, changed), expand(s.Forcing, changed)
	// In an update, a provider also names blocks whose inputs are unchanged, because it recomputes their outputs.
	s.Fields = slices.DeleteFunc(s.Fields, func(field string) bool {
		_, block := s.New[field].(map[string]any)
		return block && s.Op == engine.Update
	})
	missed := k.cluster.ChangedBootSettings(s.Name)
	for _, path := range changed {
		if slices.Contains(k.kind.createOnly, path) && !slices.Contains(s.Forcing, path) {
			missed = append(missed, path)
		}
	}
	if len(missed) > 0 {
		s.Op, s.Forcing = engine.Replace, append(s.Forcing, missed...)
	}
	return s
}

// expand replaces each field by the changed paths below it, if there are any.
func expand(fields, changed []string) []string {
	var out []string
	for _, field := range fields {
		below := slices.DeleteFunc(slices.Clone(changed), func(path string) bool { return !within(path, field) })
		if len(below) == 0 {
			below = []string{field}
		}
		out = append(out, below...)
	}
	return out
}

func within(path, field string) bool {
	return path == field || strings.HasPrefix(path, field+".") || strings.HasPrefix(path, field+"[")
}

// changedPaths lists the leaves that differ between two sets of inputs, sorted.
func changedPaths(before, after map[string]any) []string {
	a, b := leaves(before), leaves(after)
	all := maps.Clone(a)
	maps.Copy(all, b)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(path string) bool { return reflect.DeepEqual(a[path], b[path]) })
}

// leaves flattens inputs to paths such as ebsBlockDevices[0].volumeSize.
func leaves(inputs map[string]any) map[string]any {
	out := map[string]any{}
	var walk func(path string, value any)
	walk = func(path string, value any) {
		switch value := value.(type) {
		case map[string]any:
			for key, v := range value {
				if key != "__defaults" { // the plugin's bookkeeping
					walk(strings.TrimPrefix(path+"."+key, "."), v)
				}
			}
		case []any:
			for i, v := range value {
				walk(fmt.Sprintf("%s[%d]", path, i), v)
			}
		default:
			out[path] = value
		}
	}
	walk("", inputs)
	return out
}
