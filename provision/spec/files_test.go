package spec_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/text/encoding/unicode"
	"sigs.k8s.io/yaml"

	"clusterctl/provision/spec"
)

func succeed(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func inUTF16(text string) string {
	out, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
	return out
}

func TestNamedFilesAreCheckedBeforeTheyAreParsed(t *testing.T) {
	bomb := "a: &a " + strings.Repeat("x", 500_000) + "\nb: [" + strings.Repeat("*a, ", 200) + "]"
	tree{"huge": "", "bomb": bomb, "deep": nestedLists(9000), "no-mark": inUTF16("secret")[2:]}.enter(t)
	succeed(t, syscall.Mkfifo("fifo", 0o600), os.Truncate("huge", spec.MaxTextSize+1))
	for path, want := range map[string]string{
		"/dev/zero": "not a regular file", ".": "not a regular file", "fifo": "not a regular file", "huge": "is larger than",
		"deep": "deep:1: values are nested more than 500 levels deep",
		"bomb": "bomb:2: YAML aliases (*name) expand to too much data", "no-mark": "; save the file as UTF-8 text",
	} {
		text, asValues := spec.ReadText(path)
		asValues = errors.Join(asValues, spec.FileLimits().Add(path, text))
		_, asSpec := spec.Load(path)
		if !strings.Contains(fmt.Sprint(asValues), want) || !strings.Contains(fmt.Sprint(asSpec), want) {
			t.Errorf("%s: got %v and %v, want %s", path, asValues, asSpec, want)
		}
	}
}

func nestedLists(depth int) string { return strings.Repeat("[", depth) + strings.Repeat("]", depth) }

func TestNestingAtTheLimitIsAccepted(t *testing.T) {
	succeed(t, spec.FileLimits().Add("values", []byte(nestedLists(500))))
}

func TestValuesAreLimitedAcrossDocuments(t *testing.T) {
	text := "---\na: |\n  " + strings.Repeat(",", 1<<20) + "\n"
	succeed(t, spec.KustomizationLimits().Add("text", []byte(strings.Repeat(text, 8))))
	list := func(length int) string { return "---\n[" + strings.Repeat("1,", length) + "]\n" }
	for name, text := range map[string]string{"two documents": list(250_000) + list(250_000), "one too large to parse": list(30_000_000)} {
		if err := spec.KustomizationLimits().Add(name, []byte(text)); !strings.Contains(fmt.Sprint(err), "too many values") {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestKeysOfAMappingAreLimitedOnlyInASpec(t *testing.T) {
	var text strings.Builder
	for i := range 10_000 {
		fmt.Fprintf(&text, "k%d: 1\n", i)
	}
	if problems := spec.ParseYAML([]byte(text.String())).Problems; problems != nil {
		t.Errorf("at the limit: %v", problems)
	}
	text.WriteString("more: 1\n")
	if got := fmt.Sprint(spec.ParseYAML([]byte(text.String())).Problems); !strings.Contains(got, "more than 10000 keys; if these are chart values, move them to a values file") {
		t.Errorf("above the limit: %s", got)
	}
	succeed(t, spec.FileLimits().Add("values", []byte(text.String())))
}

func TestAnErrorListsTheFirstHundredProblems(t *testing.T) {
	lines := strings.Split((&spec.Error{Path: "spec.yaml", Problems: make([]spec.Problem, 3000)}).Error(), "\n")
	if len(lines) != 101 || lines[100] != "spec.yaml: only the first 100 of 3000 problems are listed" {
		t.Errorf("%d lines, of which the last is %q", len(lines), lines[len(lines)-1])
	}
}

func TestSpecsMeanTheSameInEveryDocumentedEncoding(t *testing.T) {
	asJSON, err := yaml.YAMLToJSON([]byte(local("")))
	succeed(t, err)
	tree{"clean": local("")}.enter(t)
	for _, text := range []string{"# café\n" + local(""), strings.ReplaceAll(string(asJSON), "/", `\/`)} {
		windows := strings.ReplaceAll(text, "\n", "\r\n")
		bigEndian, err := unicode.UTF16(unicode.BigEndian, unicode.UseBOM).NewEncoder().String(text)
		succeed(t, err)
		for _, saved := range []string{windows, "\ufeff" + text, inUTF16(windows), bigEndian} {
			succeed(t, os.WriteFile("saved", []byte(saved), 0o600))
			if loadedJSON(t, "saved") != loadedJSON(t, "clean") {
				t.Errorf("%q is read as another spec", saved)
			}
		}
	}
}

func TestOtherEncodingsAreReportedWithTheirLine(t *testing.T) {
	for data, line := range map[string]int{"a\ncaf\xe9\n": 2, strings.Repeat("é\n", 9000) + "\xc3": 9001, "\ufeffa\n\n\x00": 3, "\xff\xfe\x00\x00a\x00\x00\x00": 1} {
		if _, err := spec.DecodeText([]byte(data)); !strings.HasPrefix(fmt.Sprint(err), fmt.Sprintf("line %d is not UTF-8 text", line)) {
			t.Errorf("got %v, want line %d", err, line)
		}
	}
}

func TestSecretsLoseOnlyTheirLineEnding(t *testing.T) {
	tree{"unix": " sécret \n", "windows": inUTF16(" sécret \r\n"), "bare": "\ufeff sécret "}.enter(t)
	for _, path := range []string{"unix", "windows", "bare"} {
		if got, err := spec.ReadSecret(path); err != nil || got != " sécret " {
			t.Errorf("%s: got %q, error %v", path, got, err)
		}
	}
}

func TestPasswordFilesAreTextAndHostFilesAreBytes(t *testing.T) {
	tree{"bom": "\ufeffsecret", "utf16": inUTF16("secret"), "host": inUTF16("secret")}.enter(t)
	r, w, err := os.Pipe()
	succeed(t, err)
	_, err = w.WriteString("secret")
	succeed(t, err, w.Close())
	c, err := spec.Parse("c.yaml", []byte(local("  host: {files: [{path: /etc/a, source: host}]}\n")))
	succeed(t, err)
	for path, want := range map[string]string{"bom": "secret", "utf16": "secret", fmt.Sprint("/dev/fd/", r.Fd()): "secret", os.DevNull: "", "host": inUTF16("secret")} {
		if got, err := c.ReadNamed(path); err != nil || string(got) != want {
			t.Errorf("%s: got %q, error %v", path, got, err)
		}
	}
	succeed(t, r.Close())
}

func TestPathsDoNotDependOnTheWorkingDirectory(t *testing.T) {
	tree{
		"infra/envs/prod/c.yaml": "extends: [../base.yaml, lib/more.yaml]\nmetadata: {name: prod}\nspec: {host: {files: [{path: /etc/c, source: ../motd}]}}",
		"infra/envs/base.yaml":   commonBase + "  host: {files: [{path: /etc/a, source: motd}]}",
		"shared/lib/more.yaml":   "spec: {host: {files: [{path: /etc/b, source: ../motd}]}}",
		"infra/envs/motd":        "right", "shared/motd": "right", "work/base.yaml": "wrong", "work/motd": "wrong", "infra/envs/prod/motd": "wrong",
	}.enter(t)
	root, err := os.Getwd()
	succeed(t, err, os.Symlink("../infra/envs/prod", "work/prod"), os.Symlink(root+"/shared/lib", "infra/envs/prod/lib"))
	for dir, path := range map[string]string{"": "work/prod/c.yaml", "work/prod": "c.yaml", "work": "prod/../prod/c.yaml", "infra": "envs/prod/c.yaml", "shared": root + "/work/prod/c.yaml"} {
		t.Chdir(filepath.Join(root, dir))
		c, err := spec.Load(path)
		if err != nil || len(c.Spec.Host.Files) != 3 {
			t.Fatalf("%s: %+v, error %v", path, c, err)
		}
		for _, f := range c.Spec.Host.Files {
			source, _ := filepath.Abs(c.Beside(f.Source)) // as Helm and kustomize do
			if text, err := os.ReadFile(source); string(text) != "right" {
				t.Errorf("%s: %s comes from %s, error %v", path, f.Path, source, err)
			}
		}
	}
}

func TestBasesNameTheCauseOfAProblem(t *testing.T) {
	for _, tt := range []struct{ base, more, want string }{
		{"# nothing yet\n", "", "<nil>"},
		{"---\n# nothing yet\n", "", "<nil>"},
		{strings.Repeat("\n", 21) + "# caf\xe9\n", "", "cannot read the base base.yaml: line 22 is not UTF-8 text; save the file as UTF-8 text"},
		{"spec: {access: [{role: view, users: [jo]}]}", "remove: ['spec.access[view]']", "the entries of access have no names; set the whole list in this file, which replaces the inherited one"},
		{"spec:\n  kubernetes: {kubeletConfig: {maxPods: 0110}}", "", "base.yaml:2: spec.kubernetes.kubeletConfig.maxPods: YAML reads 0110 as an octal number; write the number without leading zeros"},
	} {
		tree{"base.yaml": tt.base, "c.yaml": local("extends: base.yaml\n" + tt.more)}.enter(t)
		if _, err := spec.Load("c.yaml"); !strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("got %v, want %s", err, tt.want)
		}
	}
}
