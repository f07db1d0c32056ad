package kube

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"clusterctl/components/resource"
	"clusterctl/components/resource/diff"
	"clusterctl/provision/prose"
)

// differences names the fields of a live object that would be another way after it was applied, with their old and new
// values. What a Secret holds is never shown, nor what else is private.
func differences(live, again *unstructured.Unstructured, private bool) string {
	var out []string
	walk(essence(live), essence(again), "", func(path string, have, want any) {
		if path == "metadata.annotations."+appsv1.DeprecatedTemplateGeneration { // The API server counts the templates of a DaemonSet.
			return
		}
		if path == "rules" && !private {
			if changes := permissionChanges(live, again); changes != "" {
				out = append(out, changes)
				return
			}
		}
		if items := itemDifferences(path, have, want); len(items) > 0 && !IsBuiltIn(live) {
			out = append(out, items...)
			return
		}
		text := path + " differs"
		if live.GetKind() != "Secret" && !private {
			text = path + shown(path, have, want)
		}
		out = append(out, text)
	})
	return strings.Join(prose.Abridge(3, out), "; ")
}

// overwritten returns the value of resource.Fact.Overwritten.
func overwritten(live, again *unstructured.Unstructured) string {
	var sums []string
	walk(essence(live), essence(again), "", func(path string, have, _ any) {
		if path != "metadata.annotations."+appsv1.DeprecatedTemplateGeneration {
			sums = append(sums, resource.SumStrings(path, fmt.Sprintf("%#v", have)))
		}
	})
	return strings.Join(sums, " ")
}

// itemDifferences names the fields that differ between the items of two lists of the same length. It shows no values.
func itemDifferences(path string, have, want any) (out []string) {
	haves, _ := have.([]any)
	wants, _ := want.([]any)
	if len(haves) != len(wants) {
		return nil
	}
	for i := range haves {
		a, isMap := haves[i].(map[string]any)
		b, areMaps := wants[i].(map[string]any)
		if !isMap || !areMaps {
			return nil
		}
		walk(a, b, fmt.Sprintf("%s[%d].", path, i), func(path string, _, _ any) { out = append(out, path+" differs") })
	}
	return out
}

// walk calls found for every field that differs, in a fixed order.
func walk(have, want map[string]any, at string, found func(path string, have, want any)) {
	names := map[string]any{}
	maps.Copy(names, have)
	maps.Copy(names, want)
	for _, name := range slices.Sorted(maps.Keys(names)) {
		a, isMap := have[name].(map[string]any)
		b, areMaps := want[name].(map[string]any)
		switch {
		case isMap && areMaps:
			walk(a, b, at+name+".", found)
		case reflect.DeepEqual(have[name], want[name]):
		case !walkNamed(have[name], want[name], at+name, found):
			found(at+name, have[name], want[name])
		}
	}
}

// walkNamed walks two lists whose elements have the same names in the same order, such as containers. It reports
// whether the values are such lists.
func walkNamed(have, want any, at string, found func(path string, have, want any)) bool {
	names, a := named(have)
	others, b := named(want)
	if len(names) == 0 || !slices.Equal(names, others) {
		return false
	}
	for i, name := range names {
		walk(a[i], b[i], at+"["+name+"].", found)
	}
	return true
}

// named returns the elements of a list with their names, or nothing unless each element has a name.
func named(value any) (names []string, elements []map[string]any) {
	list, _ := value.([]any)
	for _, item := range list {
		element, _ := item.(map[string]any)
		name, _ := element["name"].(string)
		if name == "" {
			return nil, nil
		}
		names, elements = append(names, name), append(elements, element)
	}
	return names, elements
}

// shown describes the change of a field. For a text with several lines, it gives the first line that differs.
func shown(path string, have, want any) string {
	is, isScalar := scalar(have)
	wanted, wantsScalar := scalar(want)
	multiline := strings.Contains(is+wanted, "\n")
	if multiline && have != nil {
		return shownLines(path, is, wanted)
	}
	is, wanted = diff.Field(path, is, wanted)
	switch {
	case have == nil && wantsScalar && !multiline:
		return " is missing and will be " + wanted
	case have == nil:
		return " is missing"
	case isScalar && wantsScalar && is != wanted:
		return " is " + is + " and will be " + wanted
	case isScalar && want == nil:
		return " is " + is + " and will be removed"
	}
	return " differs"
}

func shownLines(path, have, want string) string {
	if strings.Contains(have+want, "-----BEGIN") {
		return " differs"
	}
	if line, found := lineOnlyIn(have, want); found {
		line, _ = diff.Field(path, line, "")
		return fmt.Sprintf(" has the line %q, which is not in the manifest", line)
	}
	if line, found := lineOnlyIn(want, have); found {
		_, line = diff.Field(path, "", line)
		return fmt.Sprintf(" lacks the line %q", line)
	}
	return " differs"
}

// lineOnlyIn returns the first line of text that other does not have, apart from indentation.
func lineOnlyIn(text, other string) (string, bool) {
	known := map[string]bool{"": true}
	for line := range strings.Lines(other) {
		known[strings.TrimSpace(line)] = true
	}
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); !known[line] {
			return line, true
		}
	}
	return "", false
}

func scalar(value any) (text string, ok bool) {
	switch value.(type) {
	case string, bool, int64, float64:
		return fmt.Sprint(value), true
	}
	return "", false
}
