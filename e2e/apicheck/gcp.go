package apicheck

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Discovery is the discovery document of a Google API.
type Discovery struct {
	collection
	Schemas map[string]schema
}

type collection struct {
	Resources map[string]collection
	Methods   map[string]Method
}

// Method is one method of a Google API.
type Method struct {
	ID, FlatPath, HTTPMethod string
	Request                  schema
}

type schema struct {
	Ref                         string `json:"$ref"`
	Type, Pattern, Description  string
	Enum                        []string
	Properties                  map[string]schema
	Items, AdditionalProperties *schema
}

// LoadGCP reads version 1 of an API, such as compute, from the google.golang.org/api module that the Pulumi CLI's build
// pins. root is the root of the repository.
func LoadGCP(t testing.TB, root, api string) *Discovery {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", "mod", "download", "-json", "google.golang.org/api")
	cmd.Dir = filepath.Join(root, "provision/cloud/engine/build")
	var module struct{ Dir string }
	out, err := cmd.Output()
	if err == nil {
		err = json.Unmarshal(out, &module)
	}
	if err != nil {
		t.Fatalf("download google.golang.org/api: %v\n%s", err, out)
	}
	return readJSON[Discovery](t, filepath.Join(module.Dir, api, "v1", api+"-api.json"))
}

// Find returns the method for a request whose path starts with projects/.
func (c collection) Find(httpMethod, path string) (Method, bool) {
	matches := func(template, part string) bool {
		template, wantVerb, _ := strings.Cut(template, ":")
		part, verb, _ := strings.Cut(part, ":")
		return verb == wantVerb && (template == part || strings.HasPrefix(template, "{"))
	}
	for _, m := range c.Methods {
		if m.HTTPMethod == httpMethod && slices.EqualFunc(strings.Split(m.FlatPath[max(strings.Index(m.FlatPath, "projects/"), 0):], "/"), strings.Split(path, "/"), matches) {
			return m, true
		}
	}
	for _, r := range c.Resources {
		if m, ok := r.Find(httpMethod, path); ok {
			return m, true
		}
	}
	return Method{}, false
}

// Permission is the IAM permission that the method requires on its own resource.
func (m Method) Permission() string {
	id := strings.NewReplacer("iam.projects.", "iam.", "cloudresourcemanager.", "resourcemanager.").Replace(m.ID)
	i := strings.LastIndex(id, ".") + 1
	verbs := map[string]string{"insert": "create", "patch": "update", "addInstances": "update", "removeInstances": "update", "listInstances": "list", "wait": "get"}
	return id[:i] + cmp.Or(verbs[id[i:]], id[i:])
}

// CheckRequest returns the problems of a decoded request body.
func (d *Discovery) CheckRequest(m Method, body map[string]any) []string {
	return d.check(m.ID, m.Request, body, true)
}

// CheckInputs checks those inputs of a provider's resource that have the same name in the API's schema. It ignores the
// others, and accepts names for URLs, because the provider translates both.
func (d *Discovery) CheckInputs(name string, inputs map[string]any) []string {
	if _, ok := d.Schemas[name]; !ok {
		return []string{name + ": unknown schema"}
	}
	return d.check(name, schema{Ref: name}, inputs, false)
}

var documentedURL = regexp.MustCompile(`^[^.,]*\bURL (of|to)\b`)

func (d *Discovery) check(path string, s schema, value any, wire bool) []string {
	if s.Ref != "" {
		s = d.Schemas[s.Ref]
	}
	var out []string
	switch value := value.(type) {
	case map[string]any:
		for key, v := range value {
			if field, ok := s.Properties[key]; ok {
				out = append(out, d.check(path+"."+key, field, v, wire)...)
			} else if wire && s.AdditionalProperties == nil {
				out = append(out, path+"."+key+": unknown field")
			}
		}
	case []any:
		for _, v := range value {
			out = append(out, d.check(path+"[]", *cmp.Or(s.Items, &schema{}), v, wire)...)
		}
	case string:
		problem := checkPattern(s.Pattern, value)
		if len(s.Enum) > 0 && !slices.Contains(s.Enum, value) {
			problem = "not a value of the enumeration"
		}
		if wire && documentedURL.MatchString(s.Description) && !strings.Contains(value, "/") {
			problem = "not a URL"
		}
		if problem != "" && value != "" {
			out = append(out, fmt.Sprintf("%s=%q: %s", path, value, problem))
		}
	}
	return out
}
