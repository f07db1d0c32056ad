package helm

import (
	"context"
	"encoding/base64"
	"maps"
	"slices"
	"strings"
	"text/template"

	"github.com/Masterminds/sprig/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// passwords makes a chart's random functions return the values that its live Secrets already hold. The key is the
// position of a call among all such calls. Checksums and URLs that the chart derives from a password stay consistent,
// because the rendered output is not edited.
type passwords map[int]string

// funcs returns the random functions for one rendering, which append their results to drawn.
func (p passwords) funcs(drawn *[]string) template.FuncMap {
	return randomFuncs(func(value string) string {
		if kept := p[len(*drawn)]; len(kept) == len(value) {
			value = kept
		}
		*drawn = append(*drawn, value)
		return value
	})
}

// randomFuncs returns template functions that pass each random string through draw.
func randomFuncs(draw func(string) string) template.FuncMap {
	builtin := sprig.TxtFuncMap()
	out := template.FuncMap{
		"uuidv4": func() string { return draw(builtin["uuidv4"].(func() string)()) },
		"randBytes": func(n int) (string, error) {
			value, err := builtin["randBytes"].(func(int) (string, error))(n)
			return draw(value), err
		},
		// Sprig leaves the order of these two undefined. Calls must happen in the same order in each rendering.
		"keys": func(dicts ...map[string]any) []string {
			keys := []string{}
			for _, dict := range dicts {
				keys = append(keys, slices.Sorted(maps.Keys(dict))...)
			}
			return keys
		},
		"values": func(dict map[string]any) []any {
			values := []any{}
			for _, key := range slices.Sorted(maps.Keys(dict)) {
				values = append(values, dict[key])
			}
			return values
		},
	}
	for _, name := range []string{"randAlphaNum", "randAlpha", "randNumeric", "randAscii"} {
		out[name] = func(n int) string { return draw(builtin[name].(func(int) string)(n)) }
	}
	return out
}

func (p passwords) replay() template.FuncMap { return p.funcs(new([]string)) }

// renderStable renders a revision that keeps the generated passwords in live Secrets.
func (r *renderer) renderStable(ctx context.Context, revision int) (rendering, passwords, error) {
	kept, drawn := passwords{}, []string(nil)
	out, err := r.render(ctx, revision, kept.funcs(&drawn))
	if err != nil || len(drawn) == 0 || r.api == nil {
		return out, kept, err
	}
	for _, m := range out.all() {
		if !isSecret(m.Object) {
			continue
		}
		live, err := find(ctx, r.api, m.Object)
		if err != nil {
			return out, nil, err
		}
		if live == nil {
			continue
		}
		rendered, have := secretData(m.Object), secretData(live)
		for _, key := range slices.Sorted(maps.Keys(rendered)) {
			kept.learn(drawn, rendered[key], have[key])
			kept.learn(drawn, decoded(rendered[key]), decoded(have[key])) // keys are often encoded twice
		}
	}
	if len(kept) > 0 {
		r.release.Sensitive = true
		out, err = r.render(ctx, revision, kept.replay())
	}
	return out, kept, err
}

// learn compares a rendered Secret value with the live one. If they differ only in the drawn strings, it keeps the live
// strings.
func (p passwords) learn(drawn []string, rendered, live string) {
	const distinctive = 6 // a shorter string can occur inside a value by coincidence
	for call, value := range drawn {
		if before, after, ok := strings.Cut(rendered, value); ok && len(value) >= distinctive {
			if kept := between(live, before, after, len(value)); kept != "" {
				p[call] = kept
			}
		}
	}
	if len(rendered) != len(live) {
		return
	}
	found := passwords{}
	for call, value := range drawn {
		if at := strings.Index(rendered, value); at >= 0 && (len(value) >= distinctive || value == rendered) {
			found[call] = live[at : at+len(value)]
			rendered = strings.ReplaceAll(rendered, value, found[call])
		}
	}
	if rendered == live {
		maps.Copy(p, found)
	}
}

// between finds an alphanumeric password of length n in a live value, such as a URL, whose text changed on one side of it.
func between(live, before, after string, n int) string {
	if before == "" || after == "" {
		return ""
	}
	for _, at := range []int{len(before), len(live) - len(after) - n} {
		if at < 1 || at+n >= len(live) || live[:at] != before && live[at+n:] != after {
			continue
		}
		if found := live[at : at+n]; live[at-1] == before[len(before)-1] && live[at+n] == after[0] && len(alphanumeric(found)) == n {
			return found
		}
	}
	return ""
}

func isSecret(o *unstructured.Unstructured) bool {
	return o.GetAPIVersion() == "v1" && o.GetKind() == "Secret"
}

// secretData returns the plain content of a Secret.
func secretData(o *unstructured.Unstructured) map[string]string {
	out := map[string]string{}
	for key, value := range stringMap(o, "data") {
		out[key] = decoded(value)
	}
	maps.Copy(out, stringMap(o, "stringData"))
	return out
}

// stringMap returns nothing for a field of another type, which the API server rejects.
func stringMap(o *unstructured.Unstructured, path ...string) map[string]string {
	out, _, _ := unstructured.NestedNullCoercingStringMap(o.Object, path...)
	return out
}

// decoded returns nothing for text that is not base64.
func decoded(text string) string {
	plain, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return ""
	}
	return string(plain)
}
