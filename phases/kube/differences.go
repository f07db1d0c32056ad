package kube

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// differences names the fields of a live object that would be another way after it was applied, with what is there now:
// of a text the lines that would go. What a Secret holds is never shown, nor what else is private.
func differences(live, again *unstructured.Unstructured, private bool) string {
	var out []string
	walk(essence(live), essence(again), "", func(path string, have, want any) {
		text := path + " differs"
		if live.GetKind() != "Secret" && !private {
			text = path + shown(have, want)
		}
		out = append(out, text)
	})
	return strings.Join(firstOf(out), "; ")
}

// firstOf returns the first few of many texts, and how many more there are.
func firstOf(all []string) []string {
	const most = 3
	if len(all) <= most {
		return all
	}
	return append(all[:most:most], fmt.Sprintf("and %d more", len(all)-most))
}

// walk calls found for every field that differs, in a fixed order.
func walk(have, want map[string]any, at string, found func(path string, have, want any)) {
	names := maps.Clone(have)
	maps.Copy(names, want)
	for _, name := range slices.Sorted(maps.Keys(names)) {
		a, isMap := have[name].(map[string]any)
		b, areMaps := want[name].(map[string]any)
		switch {
		case isMap && areMaps:
			walk(a, b, at+name+".", found)
		case !reflect.DeepEqual(have[name], want[name]):
			found(at+name, have[name], want[name])
		}
	}
}

// shown says what is there now and would go.
func shown(have, want any) string {
	is, text := have.(string)
	wanted, _ := want.(string)
	switch {
	case have == nil:
		return " is missing"
	case text && strings.Contains(is, "\n"):
		lines := strings.Split(wanted, "\n")
		for line := range strings.Lines(is) {
			if line = strings.TrimSpace(line); line != "" && !slices.ContainsFunc(lines, func(l string) bool { return strings.TrimSpace(l) == line }) {
				return fmt.Sprintf(" has the line %q, which is not in the manifest", line)
			}
		}
		return " lacks lines"
	case text || reflect.TypeOf(have).Comparable():
		return fmt.Sprintf(" is %v", have)
	}
	return " differs"
}
