package cloud

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"clusterctl/provision/cloud/engine"
	"clusterctl/provision/cloud/layout"
)

// defaultsKey lists the inputs that a plugin filled in.
const defaultsKey = "__defaults"

// refine corrects the provider's diff of a host. Providers name only top-level fields, which does not distinguish a
// disk's tags from its size, and they miss changes to settings that apply only at creation. A host that differs from
// the spec in a way that would stop it becomes a replacement, also if it is being adopted.
func (k *known) refine(s engine.Step) engine.Step {
	if !isHost(*k, s) || s.Op == engine.Create || s.Op == engine.Delete {
		return s
	}
	changed := k.specChanges(s)
	s.Fields, s.Forcing = expand(s.Fields, changed), expand(s.Forcing, changed)
	// In an update, a provider also names blocks whose inputs are unchanged, because it recomputes their outputs.
	if s.Op == engine.Update && !k.imported(s) {
		s.Fields = slices.DeleteFunc(s.Fields, func(field string) bool {
			_, block := s.New[field].(map[string]any)
			return block
		})
	}
	missed := k.cluster.ChangedBootSettings(s.Name)
	for _, path := range changed {
		disruptive := s.Op == engine.Adopt && slices.Contains(s.Fields, path) && !k.kind.live(path)
		if (disruptive || slices.Contains(k.kind.createOnly, path)) && !slices.Contains(s.Forcing, path) {
			missed = append(missed, path)
		}
	}
	if len(missed) > 0 {
		s.Op, s.Forcing = engine.Replace, append(s.Forcing, missed...)
	}
	for _, d := range k.hiddenDifferences(s) {
		s = replacedFor(s, d)
	}
	return s
}

// hiddenDifferences lists changes to settings that the program hides from the provider.
func (k *known) hiddenDifferences(s engine.Step) []layout.Difference {
	i := slices.IndexFunc(k.cluster.Machines, func(m layout.Machine) bool { return m.Name == s.Name })
	if k.kind.differences == nil || i < 0 || s.Old == nil {
		return nil
	}
	return k.kind.differences(k.cluster, k.cluster.Machines[i], s.Old)
}

// replacedFor turns a step into a replacement that a difference causes.
func replacedFor(s engine.Step, d layout.Difference) engine.Step {
	with := func(inputs map[string]any, value string) map[string]any {
		out := map[string]any{d.Field: value}
		maps.Copy(out, inputs)
		return out
	}
	s.Op, s.Forcing = engine.Replace, append(slices.Clone(s.Forcing), d.Field)
	s.Old, s.New = with(s.Old, d.Have), with(s.New, d.Want)
	return s
}

// withDisks marks a host for replacement if its separate etcd disk must be replaced.
func (k *known) withDisks(steps []engine.Step) {
	for _, disk := range steps {
		i := slices.IndexFunc(steps, func(s engine.Step) bool { return isHost(*k, s) && s.Name == hostOf(disk) })
		if disk.Type == k.kind.disk && disk.Op == engine.Replace && i >= 0 && steps[i].Op != engine.Create {
			steps[i].Op, steps[i].Forcing = engine.Replace, append(steps[i].Forcing, "etcdDisk")
		}
	}
}

// imported reports whether the old inputs of a step were read from the cloud.
func (k *known) imported(s engine.Step) bool {
	return s.Adopted || slices.ContainsFunc(k.state.Things, func(t engine.Thing) bool { return t.URN == s.URN && t.Imported })
}

// specChanges lists the inputs of a step that differ because of the spec, sorted.
func (k *known) specChanges(s engine.Step) []string {
	if k.imported(s) {
		return slices.Sorted(slices.Values(conflicts("", s.Old, s.New)))
	}
	return changedPaths(s.Old, s.New)
}

// conflicts lists the values that the program sets and that an import read differently. An import cannot read every
// input, and it adds defaults and attached volumes, so anything that only one side has is not a conflict.
func conflicts(path string, read, want any) (out []string) {
	if read == nil {
		return nil
	}
	switch want := want.(type) {
	case map[string]any:
		have, _ := read.(map[string]any)
		defaults, _ := want[defaultsKey].([]any)
		for key, value := range want {
			if key != defaultsKey && !slices.Contains(defaults, any(key)) {
				out = append(out, conflicts(strings.TrimPrefix(path+"."+key, "."), have[key], value)...)
			}
		}
	case []any:
		if have, _ := read.([]any); len(have) == len(want) {
			for i, value := range want {
				out = append(out, conflicts(fmt.Sprintf("%s[%d]", path, i), have[i], value)...)
			}
		}
	default:
		if !reflect.DeepEqual(read, want) {
			out = append(out, path)
		}
	}
	return out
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
				if key != defaultsKey {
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
