package compat

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"filippo.io/age"

	"clusterctl/cmd/internal/cli"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/spec"
)

func TestReleasedStateOpensAfterOneReview(t *testing.T) {
	eachRelease(t, func(t *testing.T, _ string) {
		ids, err := age.ParseIdentities(bytes.NewReader(read(t, "age-identity.txt")))
		must(t, err)
		t.Setenv("CLUSTERCTL_AGE_IDENTITY", "age-identity.txt")
		t.Setenv("CLUSTERCTL_CACHE", t.TempDir())
		text := regexp.MustCompile(`(?m)^spec:\n`).ReplaceAllString(string(read(t, "cluster.yaml")),
			"spec:\n  state: {ageRecipients: ["+ids[0].(*age.X25519Identity).Recipient().String()+"]}\n")
		for _, form := range []string{"plain", "sealed"} {
			path := filepath.Join(t.TempDir(), "cluster.yaml")
			must(t, os.WriteFile(path, []byte(text), 0o600))
			must(t, os.CopyFS(state.Open(path, spec.NameIn(path)).Path(), os.DirFS(form)))
			run := func(want int, command string) string {
				t.Helper()
				var out bytes.Buffer
				if code := cli.Execute(t.Context(), append(strings.Fields(command), path), cli.Streams{In: strings.NewReader(""), Out: &out, Err: &out}); code != want {
					t.Fatalf("%s, %s: exit code %d, want %d: %s", form, command, code, want, &out)
				}
				return out.String()
			}
			run(3, "history")
			run(0, "state trust --digest "+regexp.MustCompile(`\b[0-9a-f]{64}\b`).FindString(run(3, "state trust")))
			run(0, "history")
		}
	})
}
