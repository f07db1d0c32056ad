package cli

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"clusterctl/provision/spec"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"
)

const repositoryRoot = "../../.."

var (
	fencedBlock  = regexp.MustCompile("(?ms)^ *```(\\w*)\n(.*?)^ *```$")
	snippetFile  = regexp.MustCompile(`^# ([\w/-]+\.yaml)\n`) // names a snippet that later ones can extend
	codeSpan     = regexp.MustCompile("`([^`]+)`")
	markdownLink = regexp.MustCompile(`\]\(([^)#:]*)(?:#([^)]*))?\)`) // relative links only
)

// manualPages returns the text of every page by its path.
func manualPages(t *testing.T) map[string]string {
	t.Helper()
	pages := map[string]string{}
	for _, pattern := range []string{"README.md", "CONTRIBUTING.md", "docs/*.md", "docs/*/*.md"} {
		paths, err := filepath.Glob(filepath.Join(repositoryRoot, pattern))
		if err != nil || len(paths) == 0 {
			t.Fatalf("%s: %d pages, error %v", pattern, len(paths), err)
		}
		for _, path := range paths {
			text, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			pages[path] = string(text)
		}
	}
	return pages
}

func withoutBlocks(page string) string { return fencedBlock.ReplaceAllString(page, "") }

// headingAnchors returns the anchors that GitHub derives from a page's headings.
func headingAnchors(page string) []string {
	punctuation := regexp.MustCompile(`[^\w -]`)
	var anchors []string
	for _, m := range regexp.MustCompile(`(?m)^#+ (.*)$`).FindAllStringSubmatch(withoutBlocks(page), -1) {
		anchors = append(anchors, strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-"))
	}
	return anchors
}

func TestManualLinksResolve(t *testing.T) {
	pages := manualPages(t)
	orphans := maps.Clone(pages)
	delete(orphans, filepath.Join(repositoryRoot, "README.md"))
	for path, page := range pages {
		for _, m := range markdownLink.FindAllStringSubmatch(withoutBlocks(page), -1) {
			target, anchor := path, m[2]
			if m[1] != "" {
				target = filepath.Join(filepath.Dir(path), m[1])
				delete(orphans, target)
			}
			if _, err := os.Stat(target); err != nil {
				t.Errorf("%s: %v", path, err)
			} else if anchor != "" && !slices.Contains(headingAnchors(pages[target]), anchor) {
				t.Errorf("%s: %s has no heading #%s", path, target, anchor)
			}
		}
	}
	for path := range orphans {
		t.Errorf("no page links to %s", path)
	}
}

func TestManualCommandsParse(t *testing.T) {
	command := regexp.MustCompile(`(?m)(?:^ *(?:\$ |- |sudo |\w+=\S+ )?|run: |; |bin/)clusterctl ([a-z][^\n#|<>;&]*)`)
	checked := 0
	for path, page := range manualPages(t) {
		for _, block := range fencedBlock.FindAllStringSubmatch(page, -1) {
			if block[1] == "text" { // output, not input
				continue
			}
			for _, m := range command.FindAllStringSubmatch(strings.ReplaceAll(block[2], "\\\n", ""), -1) {
				checked++
				if err := parseSuggestion(strings.Fields(m[1])); err != nil {
					t.Errorf("%s: clusterctl %s: %v", path, m[1], err)
				}
			}
		}
	}
	if checked < 100 {
		t.Errorf("found only %d commands", checked)
	}
}

// TestManualMentionsExistingCommandsAndFlags covers running text, where commands omit their arguments.
func TestManualMentionsExistingCommandsAndFlags(t *testing.T) {
	root, flag := newRootCommand(Streams{}), regexp.MustCompile(` --([a-z-]+)`)
	for path, page := range manualPages(t) {
		for _, span := range codeSpan.FindAllStringSubmatch(withoutBlocks(page), -1) {
			line, _, _ := strings.Cut(span[1], " -- ")
			line, explicit := strings.CutPrefix(line, "clusterctl ")
			cmd, args, err := root.Find(strings.Fields(line))
			if !explicit && (cmd == root || slices.Contains([]string{"kubectl", "ssh", "etcd"}, cmd.Name())) {
				continue // another program
			}
			if err != nil || unknownSubcommand(cmd, args) {
				t.Errorf("%s: unknown command %s", path, span[0])
				continue
			}
			cmd.InitDefaultHelpFlag()
			for _, m := range flag.FindAllStringSubmatch(line, -1) {
				if cmd.Flag(m[1]) == nil {
					t.Errorf("%s: %s: unknown flag --%s", path, span[0], m[1])
				}
			}
		}
	}
}

func unknownSubcommand(cmd *cobra.Command, args []string) bool {
	return cmd.HasSubCommands() && cmd.Use == cmd.Name() && len(args) > 0 && !strings.HasPrefix(args[0], "-")
}

func TestManualSpecsValidate(t *testing.T) {
	checked := 0
	for path, page := range manualPages(t) {
		dir := t.TempDir()
		for _, block := range fencedBlock.FindAllStringSubmatch(page, -1) {
			if block[1] != "yaml" {
				continue
			}
			if name := snippetFile.FindStringSubmatch(block[2]); name != nil {
				file := filepath.Join(dir, name[1])
				noError(t, os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(block[2]), 0o644))
			}
			var document any
			err := yaml.Unmarshal([]byte(block[2]), &document)
			snippet, _ := document.(map[string]any)
			switch {
			case err != nil:
			case snippet["apiVersion"] == spec.APIVersion:
				_, err = spec.Parse(filepath.Join(dir, "snippet.yaml"), []byte(block[2]))
			case snippet["kind"] != nil: // a Kubernetes object
				continue
			case snippet["spec"] != nil:
				err = validateSnippet(t, snippet)
			case hasSpecField(snippet):
				err = validateSnippet(t, map[string]any{"spec": snippet})
			default:
				continue
			}
			checked++
			if err != nil {
				t.Errorf("%s: %v in\n%s", path, err, block[2])
			}
		}
	}
	if checked < 15 {
		t.Errorf("found only %d specs", checked)
	}
}

func hasSpecField(snippet map[string]any) bool {
	return slices.ContainsFunc(reflect.VisibleFields(reflect.TypeFor[spec.Spec]()), func(f reflect.StructField) bool {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		return snippet[name] != nil
	})
}

// validateSnippet accepts part of a spec if it is valid on top of the starter spec of at least one provider.
func validateSnippet(t *testing.T, snippet map[string]any) error {
	t.Helper()
	var errs []error
	for _, provider := range spec.ExampleKinds() {
		var starter map[string]any
		if err := yaml.Unmarshal(spec.Example(provider), &starter); err != nil {
			t.Fatal(err)
		}
		if aws, ok := starter["spec"].(map[string]any)["provider"].(map[string]any)["aws"].(map[string]any); ok {
			delete(aws, "bastion") // A snippet may choose access without a bastion.
		}
		overlayYAML(starter, snippet)
		text, err := yaml.Marshal(starter)
		if err != nil {
			t.Fatal(err)
		}
		if _, err = spec.Parse(provider, text); err == nil {
			return nil
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

func overlayYAML(base, patch map[string]any) {
	for key, value := range patch {
		into, _ := base[key].(map[string]any)
		if from, ok := value.(map[string]any); ok && into != nil {
			overlayYAML(into, from)
		} else {
			base[key] = value
		}
	}
}
