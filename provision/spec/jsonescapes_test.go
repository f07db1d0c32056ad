package spec

import (
	"os"
	"testing"
)

func TestJSONEscapesAreReadAndFound(t *testing.T) {
	const text = `{"apiVersion": "clusterctl\/v1alpha1", "kind": "Cluster", "metadata": {"name": "a"}, "text": "\ud83d\ude00 \\/ \u00e4\n"}`
	root, problems := ParseYAML([]byte(text)).document()
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	if got := valueOf(root, "text").Value; got != "\U0001F600 \\/ \u00e4\n" {
		t.Errorf("got %q", got)
	}
	for _, content := range []string{text, text[:len(text)-1]} {
		dir := t.TempDir()
		if err := os.WriteFile(dir+"/a.json", []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if found, err := Find(dir); err != nil || len(found.Specs) != 1 {
			t.Errorf("%s: found %+v, error %v", content, found, err)
		}
	}
}
