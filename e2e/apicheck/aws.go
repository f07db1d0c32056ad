// Package apicheck validates what clusterctl sends to a cloud against definitions that others maintain: botocore's API
// models, Google's discovery documents and cloud-init. Simulators accept many values that the real services reject.
package apicheck

import (
	"cmp"
	"encoding/json"
	"fmt"
	"html"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"

	"clusterctl/e2e/testenv"
)

// DebianBotocore is the model directory of Debian's python3-botocore.
const DebianBotocore = "/usr/lib/python3/dist-packages/botocore/data"

// AWSModel is the API model of one AWS service that uses the Query protocol.
type AWSModel struct {
	Operations map[string]struct{ Input member }
	Shapes     map[string]shape
}

type member struct{ Shape, LocationName, QueryName, Documentation string }

type shape struct {
	Type, Pattern string
	Members       map[string]member
	Member        member
	Enum          []string
	Min, Max      *float64
}

// LoadAWS reads the newest model of a service, such as ec2 or elbv2.
func LoadAWS(t testing.TB, dir, service string) *AWSModel {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(dir, service, "*", "service-2.json"))
	if err != nil {
		t.Fatal(err)
	}
	if len(paths) == 0 {
		testenv.Missing(t, "the API model of %s in %s; run: make test-deps", service, dir)
	}
	return readJSON[AWSModel](t, slices.Max(paths))
}

func readJSON[T any](t testing.TB, path string) *T {
	t.Helper()
	var out T
	data, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(data, &out)
	}
	if err != nil {
		t.Fatal(err)
	}
	return &out
}

// Check returns the problems of a request. Parameters have their wire names, such as IpPermissions.1.FromPort.
func (m *AWSModel) Check(action string, params map[string]string) []string {
	operation, ok := m.Operations[action]
	if !ok {
		return []string{action + ": unknown action"}
	}
	var out []string
	for _, key := range slices.Sorted(maps.Keys(params)) {
		problem := "unknown parameter"
		if field, ok := m.resolve(operation.Input, key); ok {
			problem = cmp.Or(m.Shapes[field.Shape].check(params[key]), checkDocumented(field.Documentation, params[key]))
		}
		if problem != "" {
			out = append(out, fmt.Sprintf("%s %s=%.80q: %s", action, key, params[key], problem))
		}
	}
	return out
}

func (m *AWSModel) resolve(at member, key string) (member, bool) {
	for part := range strings.SplitSeq(key, ".") {
		s := m.Shapes[at.Shape]
		if s.Type == "list" {
			if part != "member" {
				at = s.Member
			}
			continue
		}
		at = member{}
		for name, field := range s.Members {
			if strings.EqualFold(part, cmp.Or(field.QueryName, field.LocationName, name)) {
				at = field
			}
		}
	}
	return at, at.Shape != ""
}

var (
	unicodeEscape     = regexp.MustCompile(`\\u([0-9A-Fa-f]{4})`)
	documentedCharset = regexp.MustCompile(`a-z, A-Z, 0-9, spaces, and ([^<\s]+)`)
	documentedLength  = regexp.MustCompile(`(?:Up to|maximum of) (\d+) (?:Unicode |ASCII )?characters`)
	documentedPrefix  = regexp.MustCompile(`(?:not|n't) (?:start|begin) with (?:<code>|")([^<"]+)`)
)

func (s shape) check(value string) string {
	size := float64(utf8.RuneCountInString(value))
	if s.Type == "integer" || s.Type == "long" {
		var err error
		if size, err = strconv.ParseFloat(value, 64); err != nil {
			return "not a number"
		}
	}
	if s.Min != nil && size < *s.Min || s.Max != nil && size > *s.Max {
		return "value or length out of range"
	}
	if len(s.Enum) > 0 && !slices.Contains(s.Enum, value) {
		return "not a value of the enumeration"
	}
	return checkPattern(unicodeEscape.ReplaceAllString(s.Pattern, `\x{$1}`), value)
}

func checkPattern(pattern, value string) string {
	if ok, err := regexp.MatchString("^(?:"+pattern+")$", value); err != nil {
		return err.Error()
	} else if !ok && pattern != "" {
		return "does not match " + pattern
	}
	return ""
}

// checkDocumented applies the constraints that EC2's model states only in prose.
func checkDocumented(doc, value string) string {
	if m := documentedCharset.FindStringSubmatch(doc); m != nil {
		allowed := strings.ReplaceAll(regexp.QuoteMeta(html.UnescapeString(m[1])), "-", `\-`)
		if problem := checkPattern("[a-zA-Z0-9 "+allowed+"]*", value); problem != "" {
			return problem
		}
	}
	if m := documentedLength.FindStringSubmatch(doc); m != nil {
		if most, _ := strconv.Atoi(m[1]); utf8.RuneCountInString(value) > most {
			return "longer than " + m[1] + " characters"
		}
	}
	if m := documentedPrefix.FindStringSubmatch(doc); m != nil && strings.HasPrefix(value, m[1]) {
		return "starts with " + m[1]
	}
	return ""
}
