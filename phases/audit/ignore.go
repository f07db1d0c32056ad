package audit

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"sigs.k8s.io/yaml"

	"clusterctl/provision/remedy"
)

// Exception accepts an advisory for a limited time.
type Exception struct {
	ID        string `json:"id"`                  // of Go's database, or an alias such as a CVE
	Component string `json:"component,omitempty"` // empty: every component
	Reason    string `json:"reason"`
	Expires   string `json:"expires"` // the last day on which it applies, in UTC
}

// ReadExceptions reads an ignore list.
func ReadExceptions(path string) ([]Exception, error) {
	var list struct {
		Ignore []Exception `json:"ignore"`
	}
	text, err := os.ReadFile(path)
	if err == nil {
		err = yaml.UnmarshalStrict(text, &list)
	}
	if err != nil {
		return nil, remedy.Refuse("cannot read the ignore list %s: %v", path, err)
	}
	for i, e := range list.Ignore {
		if _, err := time.Parse(time.DateOnly, e.Expires); err != nil || e.ID == "" || strings.TrimSpace(e.Reason) == "" {
			return nil, remedy.Refuse("%s: entry %d must have \"id\", \"reason\", and \"expires\" with a date such as 2030-01-31", path, i+1)
		}
	}
	return list.Ignore, nil
}

func (e Exception) expiredAt(now time.Time) bool { return e.Expires < now.UTC().Format(time.DateOnly) }

func exceptionFor(list []Exception, f Finding, now time.Time) *Exception {
	for _, e := range list {
		if (e.ID == f.ID || slices.Contains(f.Aliases, e.ID)) && (e.Component == "" || e.Component == f.Component) && !e.expiredAt(now) {
			return &e
		}
	}
	return nil
}

// expired returns a warning for each exception that no longer applies.
func expired(list []Exception, now time.Time) []string {
	out := []string{}
	for _, e := range list {
		if e.expiredAt(now) {
			out = append(out, fmt.Sprintf("the exception for %s expired on %s", e.ID, e.Expires))
		}
	}
	return out
}
