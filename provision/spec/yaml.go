package spec

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"go.yaml.in/yaml/v3"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"clusterctl/provision/remedy"
)

// position is a place in the file, from 1.
type position struct {
	file         string // see Problem.File
	line, column int
}

func (r *reader) position(n *yaml.Node) position {
	return position{r.origin[n].file(), n.Line, n.Column}
}

// reader fills Go values from a YAML node tree. It reports everything it cannot read and
// remembers where each field stands.
type reader struct {
	problems []Problem
	// at has the position of every field that the file sets, by path.
	at map[string]position
	// unread has the paths whose value is missing or could not be read: checks of them would
	// only repeat what was said already.
	unread map[string]bool
	// origin has the file of each node of a merged spec.
	origin map[*yaml.Node]*layer

	emptyScopes []emptyScope
	ambiguous   []Problem // values that were read, but must not be applied
	warnings    []Problem
	auxiliary   bool // see LoadDocuments

	fields map[reflect.Type][]fieldInfo
	blanks []*field.Path       // the texts that are empty, and the lists and maps that are null
	homes  map[string][]string // made for the first unknown field
}

func newReader() *reader {
	return &reader{
		at:     map[string]position{},
		unread: map[string]bool{},
		fields: map[reflect.Type][]fieldInfo{},
	}
}

// report adds a problem about the field at path.
func (r *reader) report(path *field.Path, at position, message string, suggestion remedy.Steps) {
	r.problems = append(r.problems, Problem{File: at.file, Line: at.line, Column: at.column,
		Field: pathText(path), Message: message, Suggestion: suggestion})
}

// reject is report for a field that now has no usable value.
func (r *reader) reject(path *field.Path, at position, message string, suggestion remedy.Steps) {
	r.report(path, at, message, suggestion)
	r.unread[pathText(path)] = true
}

// pathText is the path as messages show it; empty for the root.
func pathText(p *field.Path) string {
	if p == nil {
		return ""
	}
	return p.String()
}

// child is the path of a field of the object at p.
func child(p *field.Path, name string) *field.Path {
	if p == nil {
		return field.NewPath(name)
	}
	return p.Child(name)
}

// value reads n into v, which has the type of the field f. Null leaves v as it is.
func (r *reader) value(path *field.Path, n *yaml.Node, v reflect.Value, f fieldInfo) {
	if n = followAlias(n); isNull(n) {
		return
	}
	if n.Tag == hiddenTag {
		r.reject(path, r.position(n), "the value is hidden", remedy.Do("print the spec again with --show-secrets"))
		return
	}
	if n.Style&yaml.TaggedStyle != 0 {
		r.reject(path, r.position(n), "explicit YAML tags are not supported", remedy.Do("write the plain value, or quote a value that starts with !")) // The tag may be a password.
		return
	}
	if v.Kind() == reflect.Pointer {
		v.Set(reflect.New(v.Type().Elem()))
		v = v.Elem()
	}
	switch v.Kind() {
	case reflect.Struct:
		r.object(path, n, v)
	case reflect.Slice:
		r.list(path, n, v, f)
	case reflect.Map:
		if v.Type().Elem().Kind() == reflect.Interface {
			r.free(path, n, v, f)
			return
		}
		r.texts(path, n, v)
	default:
		r.scalar(path, n, v, f)
	}
}

// followAlias returns the node that an alias refers to, or any other node itself.
func followAlias(n *yaml.Node) *yaml.Node { return cmp.Or(n.Alias, n) }

// object reads a mapping with known field names into a struct.
func (r *reader) object(path *field.Path, n *yaml.Node, v reflect.Value) {
	if n.Kind != yaml.MappingNode {
		r.reject(path, r.position(n), "expected a mapping of fields, found "+kindOf(n), nil)
		return
	}
	known, ok := r.fields[v.Type()]
	if !ok {
		known = fieldsOf(v.Type())
		r.fields[v.Type()] = known
	}
	set := map[string]bool{}
	at := func(name string) *field.Path { return child(path, name) }
	for _, e := range r.entries(path, n, at) {
		if r.auxiliary {
			e.name = strings.ToLower(e.name)
		}
		if end := strings.IndexAny(e.name, ":= "); end >= 0 && v.Type() == reflect.TypeFor[Credentials]() { // as in {user:password}
			e.name = e.name[:end+1] + "..."
		}
		p := at(e.name)
		r.at[pathText(p)] = r.position(e.key)
		f, ok := find(known, e.name)
		if !ok {
			r.reportUnknown(p, e, known)
			continue
		}
		target := v.FieldByIndex(f.index)
		r.value(p, e.value, target, f)
		if kind := target.Kind(); target.IsZero() && (kind == reflect.String || kind == reflect.Slice || kind == reflect.Map) {
			r.blanks = append(r.blanks, p)
		}
		if f.omitted != "" && isBlank(target) {
			r.emptyScopes = append(r.emptyScopes, emptyScope{p, f.omitted})
		}
		set[f.name] = r.unread[pathText(p)] || target.Kind() == reflect.Struct && !isNull(followAlias(e.value)) || !target.IsZero()
	}
	for _, f := range known {
		if f.required && !set[f.name] {
			r.missing(child(path, f.name), n, f)
		}
	}
}

func find(fields []fieldInfo, name string) (fieldInfo, bool) {
	for _, f := range fields {
		if f.name == name {
			return f, true
		}
	}
	return fieldInfo{}, false
}

// unknownField is the message about a field that no type has.
const unknownField = "unknown field"

func (r *reader) reportUnknown(path *field.Path, e entry, known []fieldInfo) {
	if r.homes == nil {
		r.homes = fieldHomes()
	}
	if path.Root() == path && !r.auxiliary {
		known = slices.Concat(known, fieldsOf(reflect.TypeFor[Layering]()))
	}
	r.reject(path, r.position(e.key), unknownField, suggestField(e.name, pathText(path), known, r.homes))
}

func (r *reader) missing(path *field.Path, parent *yaml.Node, f fieldInfo) {
	at, ok := r.at[pathText(path)]
	if !ok {
		at = r.position(parent)
	}
	var suggestion remedy.Steps
	if len(f.enum) == 1 {
		suggestion = remedy.Do("write %s: %s", f.name, f.enum[0])
	} else if len(f.enum) > 1 {
		suggestion = remedy.Do("use one of %s", strings.Join(f.enum, ", "))
	} else if f.typ == reflect.TypeFor[Metadata]() {
		suggestion = remedy.Do("set metadata.name").Then("if this file is a base, use a spec that extends it")
	}
	r.reject(path, at, "is required", suggestion)
}

// list reads a sequence into a slice.
func (r *reader) list(path *field.Path, n *yaml.Node, v reflect.Value, f fieldInfo) {
	if n.Kind != yaml.SequenceNode {
		var suggestion remedy.Steps
		found := kindOf(n)
		if quotable(n) && !f.sensitive && elem(v.Type()) == nil {
			found, suggestion = describe(n), remedy.Do("write [%s]", n.Value)
		}
		r.reject(path, r.position(n), "expected a list, found "+found, suggestion)
		return
	}
	v.Set(reflect.MakeSlice(v.Type(), len(n.Content), len(n.Content)))
	for i, item := range n.Content {
		p := path.Index(i)
		r.at[pathText(p)] = r.position(item)
		if isNull(followAlias(item)) {
			r.reject(p, r.position(item), "the list entry is empty", remedy.Do("fill it in or remove it"))
			continue
		}
		r.value(p, item, v.Index(i), fieldInfo{})
	}
}

// texts reads a mapping with free keys and text values.
func (r *reader) texts(path *field.Path, n *yaml.Node, v reflect.Value) {
	if n.Kind != yaml.MappingNode {
		r.reject(path, r.position(n), "expected a mapping of strings, found "+kindOf(n), nil)
		return
	}
	v.Set(reflect.MakeMap(v.Type()))
	for _, e := range r.entries(path, n, path.Key) {
		p := path.Key(e.name)
		r.at[pathText(p)] = r.position(e.key)
		if isNull(followAlias(e.value)) {
			r.reject(p, r.position(e.key), "has no value", remedy.Do("write \"\" for an empty string"))
			continue
		}
		text := reflect.New(v.Type().Elem()).Elem()
		r.value(p, e.value, text, fieldInfo{})
		v.SetMapIndex(reflect.ValueOf(e.name), text)
	}
}

// free reads a mapping whose content is somebody else's, as YAML has it.
func (r *reader) free(path *field.Path, n *yaml.Node, v reflect.Value, f fieldInfo) {
	content := n
	if f.name == chartValuesField {
		content = r.asHelmReads(path, n)
	}
	switch err := content.Decode(v.Addr().Interface()); {
	case err == nil && f.name != chartValuesField:
		r.refuseOctal(path, n)
	case err == nil:
	case n.Kind != yaml.MappingNode:
		r.reject(path, r.position(n), "expected a mapping, found "+kindOf(n), nil)
	default:
		r.reject(path, r.position(n), strings.Join(strings.Fields(strings.TrimPrefix(err.Error(), "yaml: ")), " "), nil)
	}
}

// scalar reads one value. Text is the literal text of the file, whatever YAML would make of it:
// 1.30, yes and 0x10 stay as they are written.
func (r *reader) scalar(path *field.Path, n *yaml.Node, v reflect.Value, f fieldInfo) {
	switch v.Kind() {
	case reflect.String:
		r.text(path, n, v, f)
	case reflect.Int:
		r.number(path, n, v, f)
	case reflect.Bool:
		r.boolean(path, n, v)
	default:
		panic(fmt.Sprintf("spec: field %s has the unsupported Go type %s", pathText(path), v.Type()))
	}
}

func (r *reader) text(path *field.Path, n *yaml.Node, v reflect.Value, f fieldInfo) {
	if n.Kind != yaml.ScalarNode {
		var suggestion remedy.Steps
		if n.Kind == yaml.SequenceNode && strings.HasSuffix(pathText(path), "CIDR") && strings.HasPrefix(pathText(path), "spec.network.") {
			suggestion = remedy.Do("write the ranges as one value, separated by a comma")
		}
		r.reject(path, r.position(n), "expected text, found "+describe(n), suggestion)
		return
	}
	if strings.ContainsFunc(n.Value, func(c rune) bool { return unicode.IsControl(c) && !(f.multiline && (c == '\n' || c == '\t')) }) {
		if f.multiline {
			r.reject(path, r.position(n), "must not contain carriage returns or other control characters", useLiteralBlock)
			return
		}
		r.reject(path, r.position(n), "must not contain line breaks or other control characters", remedy.Do("write it on one line"))
		return
	}
	if len(f.enum) > 0 && n.Value != "" && !slices.Contains(f.enum, n.Value) {
		r.reject(path, r.position(n), fmt.Sprintf("must be %s, got %q", oneOf(quoteAll(f.enum)), n.Value), suggestValue(n.Value, f.enum))
		return
	}
	if f.date {
		if _, err := time.Parse(time.DateOnly, n.Value); err != nil {
			r.reject(path, r.position(n), "expected a date such as 2030-01-31, found "+describe(n), nil)
			return
		}
	}
	v.SetString(n.Value)
}

// quoteAll quotes literal values, so that they do not read as ordinary words.
func quoteAll(values []string) []string {
	out := make([]string, len(values))
	for i, value := range values {
		out[i] = strconv.Quote(value)
	}
	return out
}

// oneOf joins alternatives: "a", "a or b", "a, b or c".
func oneOf(words []string) string {
	last := len(words) - 1
	if last == 0 {
		return words[0]
	}
	return strings.Join(words[:last], ", ") + " or " + words[last]
}

// number takes plain decimal numbers only: YAML's 0x10, 1_000, 1e3 and quoted numbers are refused.
func (r *reader) number(path *field.Path, n *yaml.Node, v reflect.Value, f fieldInfo) {
	i, err := strconv.Atoi(n.Value)
	plain := n.Kind == yaml.ScalarNode && n.Style == 0
	switch {
	case !plain || err != nil || strconv.Itoa(i) != n.Value:
		var suggestion remedy.Steps
		if n.Kind == yaml.ScalarNode && !plain && err == nil {
			suggestion = remedy.Do("write %d without quotes", i)
		}
		r.reject(path, r.position(n), "expected a whole number, found "+describe(n), suggestion)
	case len(f.enum) > 0 && !slices.Contains(f.enum, n.Value):
		r.reject(path, r.position(n), fmt.Sprintf("must be %s, got %d", oneOf(f.enum), i), nil)
	case i < f.min:
		r.reject(path, r.position(n), fmt.Sprintf("must be at least %d, got %d", f.min, i), nil)
	case f.max > 0 && i > f.max:
		r.reject(path, r.position(n), fmt.Sprintf("must be at most %d, got %d", f.max, i), nil)
	default:
		v.SetInt(int64(i))
	}
}

func (r *reader) boolean(path *field.Path, n *yaml.Node, v reflect.Value) {
	if n.Kind == yaml.ScalarNode && n.Style == 0 {
		switch n.Value {
		case "true", "True", "TRUE", "false", "False", "FALSE": // YAML 1.2, core schema
			v.SetBool(strings.EqualFold(n.Value, "true"))
			return
		}
	}
	var suggestion remedy.Steps
	switch strings.ToLower(n.Value) {
	case "true", "yes", "on", "y":
		suggestion = remedy.Do("write true")
	case "false", "no", "off", "n":
		suggestion = remedy.Do("write false")
	}
	r.reject(path, r.position(n), "expected true or false, found "+describe(n), suggestion)
}

// kindOf describes a node without its text, which may be a secret in the wrong place.
func kindOf(n *yaml.Node) string {
	switch {
	case n.Kind == yaml.MappingNode:
		return "a mapping"
	case n.Kind == yaml.SequenceNode:
		return "a list"
	case isNull(n):
		return "nothing"
	}
	return "text"
}

// quotable reports whether a node is short text without credentials. Truncated text would escape the filter for secrets.
func quotable(n *yaml.Node) bool {
	return n.Kind == yaml.ScalarNode && !isNull(n) && len(n.Value) <= 64 && !userinfo.MatchString(n.Value)
}

// describe says what kind of thing a node is, with its text when it is short.
func describe(n *yaml.Node) string {
	switch {
	case !quotable(n):
		return kindOf(n)
	case n.Style != 0:
		return fmt.Sprintf("the text %q", n.Value)
	}
	return fmt.Sprintf("%q", n.Value)
}

// fieldInfo is one field of a spec type, as its tags describe it.
type fieldInfo struct {
	name     string
	index    []int // for reflect.Value.FieldByIndex
	typ      reflect.Type
	required bool
	enum     []string
	fallback string // the default, for plain values
	min, max int    // for numbers; 0, 0: no limit
	omitted  string // see emptyScope

	sensitive bool // see Sensitivity
	date      bool // text is a date such as 2030-01-31
	multiline bool // text may have several lines
	absolute  bool // text is a path on the hosts
}

// fieldsOf lists the fields of a struct type in the order of the source, those of inline structs
// among them. A field without omitempty is required.
func fieldsOf(t reflect.Type) []fieldInfo {
	var out []fieldInfo
	for i := range t.NumField() {
		sf := t.Field(i)
		name, options, _ := strings.Cut(sf.Tag.Get("json"), ",")
		if name == "-" {
			continue
		}
		if options == "inline" {
			for _, f := range fieldsOf(sf.Type) {
				f.index = append([]int{i}, f.index...)
				out = append(out, f)
			}
			continue
		}
		f := fieldInfo{name: name, index: []int{i}, typ: sf.Type, required: options != "omitempty", omitted: sf.Tag.Get("omitted"), sensitive: sf.Tag.Get("sensitive") != ""}
		f.readRules(sf.Tag.Get("jsonschema"))
		out = append(out, f)
	}
	return out
}

// readRules reads the part of a jsonschema tag that the reader enforces itself.
func (f *fieldInfo) readRules(tag string) {
	for rule := range strings.SplitSeq(tag, ",") {
		key, value, _ := strings.Cut(rule, "=")
		switch key {
		case "enum":
			f.enum = append(f.enum, value)
		case "default":
			f.fallback = value
		case "format":
			f.multiline, f.date = value == "multiline", value == "date"
		case "pattern":
			f.absolute = strings.HasPrefix(value, "^/")
		case "minimum":
			f.min, _ = strconv.Atoi(value)
		case "maximum":
			f.max, _ = strconv.Atoi(value)
		}
	}
}

// elem is the struct type behind pointers and lists, or nil.
func elem(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct {
		return nil
	}
	return t
}

// fieldHomes lists, for every field name, the paths of the objects that have it:
// "podCIDR" is in "spec.network".
func fieldHomes() map[string][]string {
	homes := map[string][]string{}
	var walk func(path string, t reflect.Type)
	walk = func(path string, t reflect.Type) {
		for _, f := range fieldsOf(t) {
			if !slices.Contains(homes[f.name], path) {
				homes[f.name] = append(homes[f.name], path)
			}
			if child := elem(f.typ); child != nil {
				next := strings.TrimPrefix(path+"."+f.name, ".")
				if f.typ.Kind() == reflect.Slice {
					next += "[]"
				}
				walk(next, child)
			}
		}
	}
	walk("", reflect.TypeFor[Cluster]())
	return homes
}
