package diff

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"

	"sigs.k8s.io/yaml"

	"clusterctl/components/resource"
)

// Values is one version of a chart's values.
type Values struct {
	JSON []byte
	// Secret reports whether the value at a path, such as users[0].password, must be hidden. isText is set for a string.
	Secret func(path string, isText bool) bool
}

// ChartValues describes how the desired values of a Helm release differ from the deployed ones.
func ChartValues(deployed, want Values) []resource.Change {
	var c comparison
	c.trees(deployed, want)
	return c.changes
}

// Paths returns the paths at which two JSON objects differ, in a fixed order.
func Paths(a, b []byte) []string {
	var out []string
	walkObjects(node{value: decode(a)}, node{value: decode(b)}, func(from, to node) {
		if to.present {
			from = to
		}
		out = append(out, from.path)
	})
	return out
}

// documents records the changed fields of a YAML or JSON object. It records nothing if either text is not an object.
func (c *comparison) documents(live, want string) {
	from, liveErr := yaml.YAMLToJSONStrict([]byte(live))
	to, err := yaml.YAMLToJSONStrict([]byte(want))
	if liveErr == nil && err == nil && (decode(from) != nil || live == "") && decode(to) != nil {
		none := func(string, bool) bool { return false }
		c.trees(Values{from, none}, Values{to, none})
	}
}

func (c *comparison) trees(old, want Values) {
	walkObjects(node{value: decode(old.JSON)}, node{value: decode(want.JSON)}, func(from, to node) {
		field := c.new.name(to.path)
		if !to.present {
			field = c.old.name(from.path)
		}
		fromSecret, toSecret := from.isSecret(old), to.isSecret(want)
		if strings.Contains(from.text()+to.text(), "\n") && !fromSecret && !toSecret && !hides(from.context()+"\n"+to.context()) &&
			(!c.old.live || !openContext.MatchString(from.context())) {
			c.lines(field, from.text(), to.text())
			return
		}
		c.add(field, from.shown(c.old, fromSecret), to.shown(c.new, toSecret))
	})
}

// decode returns a JSON object, or nil for any other text.
func decode(text []byte) (object map[string]any) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if decoder.Decode(&object) != nil {
		return nil
	}
	return object
}

// node is a place in a JSON document.
type node struct {
	path    string
	hints   string // neighboring values that may name this one, one on each line
	value   any
	present bool
}

func (n node) context() string { return n.path + n.hints }

func (n node) text() string {
	if text, ok := n.value.(string); ok || !n.present {
		return text
	}
	return encode(n.value)
}

func encode(value any) string {
	text, _ := json.Marshal(value) // The value was decoded from JSON.
	return string(text)
}

func (n node) isSecret(in Values) bool {
	_, isText := n.value.(string)
	return n.present && in.Secret(n.path, isText)
}

func (n node) shown(f filter, secret bool) *string {
	switch {
	case !n.present:
		return nil
	case secret:
		return new(Hidden)
	case n.text() == "":
		return new(`""`)
	}
	return new(f.value(n.context(), n.text()))
}

func (n node) object() map[string]any { object, _ := n.value.(map[string]any); return object }
func (n node) list() []any            { list, _ := n.value.([]any); return list }

// field returns a field of an object. In {name: PASSWORD, value: x}, the name describes the value.
func (n node) field(key string) node {
	out := node{path: strings.TrimPrefix(n.path+"."+key, "."), hints: n.hints}
	out.value, out.present = n.object()[key]
	if name, ok := n.object()["name"].(string); ok && key == "value" {
		out.hints += "\n" + name
	}
	return out
}

// item returns an item of a list, which is absent from index end on. In [--password, x], the flag describes the next item.
func (n node) item(i, end int) node {
	if i >= end {
		return node{}
	}
	out := node{path: fmt.Sprintf("%s[%d]", n.path, i), hints: n.hints, value: n.list()[i], present: true}
	if i > 0 {
		if flag, ok := n.list()[i-1].(string); ok && strings.HasPrefix(flag, "-") && !strings.Contains(flag, "=") {
			out.hints += "\n" + flag
		}
	}
	return out
}

// walk calls found for each pair of scalars or empty collections that differ.
func walk(from, to node, found func(from, to node)) {
	fromObject, toObject, fromList, toList := len(from.object()) > 0, len(to.object()) > 0, len(from.list()) > 0, len(to.list()) > 0
	switch {
	case from.present == to.present && reflect.DeepEqual(from.value, to.value):
	case fromObject && (to.object() != nil || to.value == nil), toObject && (from.object() != nil || from.value == nil):
		walkObjects(from, to, found)
	case fromList && (to.list() != nil || to.value == nil), toList && (from.list() != nil || from.value == nil):
		walkLists(from, to, found)
	case fromObject || toObject || fromList || toList: // The type changes.
		walk(from, node{}, found)
		walk(node{}, to, found)
	default:
		found(from, to)
	}
}

func walkObjects(from, to node, found func(from, to node)) {
	for _, key := range union(from.object(), to.object()) {
		walk(from.field(key), to.field(key), found)
	}
}

// walkLists aligns the items first, so that an insertion does not show as a change of every later item.
func walkLists(from, to node, found func(from, to node)) {
	encoded := func(list []any) (out []string) {
		for _, item := range list {
			out = append(out, encode(item))
		}
		return out
	}
	for _, edit := range edits(encoded(from.list()), encoded(to.list())) {
		for i := range max(edit.I2-edit.I1, edit.J2-edit.J1) {
			walk(from.item(edit.I1+i, edit.I2), to.item(edit.J1+i, edit.J2), found)
		}
	}
}

// Field returns the live and the desired value of a field, with secrets hidden. The path has dots between its names.
func Field(path, live, want string) (shownLive, shownWant string) {
	context := strings.ReplaceAll(path, ".", "\n")
	return liveFilter(filter{}.value(context, want)).value(context, live), filter{}.value(context, want)
}
