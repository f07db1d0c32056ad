package architecture

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

func TestSamplesContainNoWorkingKey(t *testing.T) {
	key := regexp.MustCompile(`age1[a-z0-9]{58}|AGE-SECRET-KEY-1\w{58}|(ssh-(ed25519|rsa)|ecdsa-sha2-\w+) AAAA[\w+/]{40}|-----BEGIN [A-Z ]*(KEY|CERTIFICATE)-----\s+[\w+/]{40}|AKIA[A-Z0-9]{16}`)
	for _, dir := range []string{"README.md", "docs", "examples", "provision/spec/starter"} {
		err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
			if err == nil && d.Name() == ".clusterctl" {
				return fs.SkipDir
			}
			if err != nil || d.IsDir() {
				return err
			}
			text, err := os.ReadFile(path)
			if found := key.Find(text); found != nil {
				t.Errorf("%s contains %q; use a placeholder that starts with REPLACE_", path, found)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}
