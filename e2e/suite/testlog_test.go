package main

import (
	"os"
	"strings"
	"testing"
)

func TestLogRepeatsOnlyTheErrors(t *testing.T) {
	t.Chdir(t.TempDir())
	const source = "package a\nimport \"testing\"\nfunc TestA(t *testing.T) { t.Log(\"noise\"); t.Error(\"first\\nsecond\") }\n"
	if err := os.WriteFile("a_test.go", []byte(source), 0o600); err != nil {
		t.Fatal(err)
	}
	var text strings.Builder
	log := &testLog{out: &text}
	cmd := command(t.Context(), "go", "test", "-json", "-vet=off", "a_test.go")
	if cmd.Stdout = log; cmd.Run() == nil || !strings.Contains(text.String(), "    a_test.go:3: noise\n") {
		t.Errorf("the log is\n%s", &text)
	}
	if got, want := log.summary(), "\n--- FAIL: TestA\n    a_test.go:3: first\n        second"; got != want {
		t.Errorf("the summary is %q, want %q", got, want)
	}
}
