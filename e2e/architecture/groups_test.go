package architecture

import (
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// documentedGroups returns the groups in the order in which docs/architecture.md draws them, from the top down.
func documentedGroups(t *testing.T) []string {
	t.Helper()
	text, err := os.ReadFile("docs/architecture.md")
	if err != nil {
		t.Fatal(err)
	}
	var groups []string
	for _, match := range regexp.MustCompile(`(?m)^ *[|v] +(phases\S*)  `).FindAllSubmatch(text, -1) {
		groups = append(groups, string(match[1]))
	}
	return groups
}

// groupOf returns the first two elements of a package's path.
func groupOf(pkg string) string {
	elements := strings.Split(pkg, "/")
	return path.Join(elements[:min(2, len(elements))]...)
}

func TestGroupsFormOneOrder(t *testing.T) {
	groups := documentedGroups(t)
	for _, p := range list(t) {
		if !fits("phases*", p.path()) {
			continue
		}
		level := slices.Index(groups, groupOf(p.path()))
		if level < 0 {
			t.Errorf("%s is in none of the groups that docs/architecture.md draws: %v", p.path(), groups)
			continue
		}
		for _, imported := range p.Imports {
			if group := groupOf(strings.TrimPrefix(imported, module)); slices.Contains(groups[:level], group) {
				t.Errorf("%s imports %s, but %s is above %s", p.path(), imported, group, groups[level])
			}
		}
	}
}

func TestProductHasNoTestSupport(t *testing.T) {
	for _, p := range list(t) {
		if fits("e2e*", p.path()) {
			continue
		}
		for _, imported := range p.Imports {
			if imported == "testing" || fits(module+"e2e*", imported) {
				t.Errorf("%s imports %s; test support belongs in e2e", p.path(), imported)
			}
		}
	}
}

// TestPackageNamesAreDistinct rejects names that differ only in their ending, such as rotate and rotation.
func TestPackageNamesAreDistinct(t *testing.T) {
	ending := regexp.MustCompile(`(e|s|es|er|ion|ing|ment|is|tics)$`)
	names := map[string]string{} // by stem
	for _, p := range list(t) {
		if !fits("phases*", p.path()) {
			continue
		}
		name := path.Base(p.path())
		stem := ending.ReplaceAllString(name, "")
		if other, taken := names[stem]; taken && other != name {
			t.Errorf("the package names %s and %s are too similar", other, name)
		}
		names[stem] = name
	}
}
