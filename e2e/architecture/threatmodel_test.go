package architecture

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestThreatModelNamesExistingTests(t *testing.T) {
	var sources strings.Builder
	err := filepath.WalkDir(".", func(path string, _ fs.DirEntry, _ error) error { // Other tests create and delete directories meanwhile.
		if !strings.HasSuffix(path, "_test.go") {
			return nil
		}
		text, err := os.ReadFile(path)
		sources.Write(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile("docs/design/threat-model.md")
	if err != nil {
		t.Fatal(err)
	}
	testName := regexp.MustCompile("`(Test\\w+)(?:/(\\w+))?`")
	for row := range strings.Lines(string(page)) {
		if !strings.HasPrefix(row, "| ") || strings.HasPrefix(row, "| --- ") || strings.HasSuffix(row, "| Test |\n") {
			continue
		}
		names := testName.FindAllStringSubmatch(row, -1)
		if len(names) == 0 {
			t.Errorf("no test checks this limit: %s", row)
		}
		for _, name := range names {
			if !strings.Contains(sources.String(), "func "+name[1]+"(") || name[2] != "" && !strings.Contains(sources.String(), `"`+name[2]+`"`) {
				t.Errorf("%s does not exist", name[0])
			}
		}
	}
}
