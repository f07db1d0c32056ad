package spec

import (
	"errors"
	"reflect"
	"regexp"
	"strings"
)

// Sensitivity is the value of a field's "sensitive" tag. It says how the field can lead to a secret.
type Sensitivity string

// A field of strings without one of these marks must be listed in testdata/harmless.txt.
const (
	// FreeText can contain a secret anywhere.
	FreeText Sensitivity = "text"
	// FreeTextFile is the path of a file with free text.
	FreeTextFile Sensitivity = "file"
	// SecretSource names a file or an environment variable whose whole content is secret.
	SecretSource Sensitivity = "secret"
)

// SensitiveFields returns the marked fields by their paths, such as .spec.addons.charts.values. Paths omit list indexes.
func SensitiveFields() map[string]Sensitivity {
	out := map[string]Sensitivity{}
	eachTextField(reflect.TypeFor[Cluster](), "", func(path string, _ reflect.Type, f reflect.StructField) {
		if mark := f.Tag.Get("sensitive"); mark != "" {
			out[path] = Sensitivity(mark)
		}
	})
	return out
}

// eachTextField visits the fields below a struct that can hold a string or a map.
func eachTextField(owner reflect.Type, path string, visit func(path string, owner reflect.Type, f reflect.StructField)) {
	for f := range owner.Fields() {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		if name == "-" || !f.IsExported() {
			continue
		}
		t, at := f.Type, strings.TrimSuffix(path+"."+name, ".")
		for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
			t = t.Elem()
		}
		switch t.Kind() {
		case reflect.Struct:
			eachTextField(t, at, visit)
		case reflect.String, reflect.Map, reflect.Interface, reflect.Uint8:
			visit(at, owner, f)
		}
	}
}

// SecretHostContents returns the entries of the host settings that are marked as secret, and the files that others cannot read.
func (c *Cluster) SecretHostContents() []FileContent {
	var out []FileContent
	for _, content := range c.hostContents() {
		if content.secret {
			out = append(out, content.FileContent)
		}
	}
	return out
}

// withoutDetails reduces the errors of a check to their first clause, because a parser's message can quote its input.
func withoutDetails(check func([]byte) error) func([]byte) error {
	return func(text []byte) error {
		err := check(text)
		if err == nil {
			return nil
		}
		if summary, _, cut := strings.Cut(err.Error(), ": "); cut && strings.HasPrefix(summary, "invalid ") {
			return errors.New(summary + " (the details are hidden because the entry is secret)")
		}
		return err
	}
}

// userinfo matches the credentials in an address, even without a scheme or with characters that a URL would escape.
var userinfo = regexp.MustCompile(`((?:\w+://)?[^\s"/:@]+:(?://)?)\S+@(sha256:)?`)

// withoutPasswords hides the passwords in the invalid values that a message quotes.
func withoutPasswords[T ~string](message T) T {
	return T(userinfo.ReplaceAllStringFunc(string(message), func(match string) string {
		if strings.Count(match, "@") == 1 && strings.HasSuffix(match, "@sha256:") { // an image's tag and digest
			return match
		}
		return userinfo.ReplaceAllString(match, "${1}REDACTED@${2}")
	}))
}
