package redact

import (
	"encoding/base64"
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"clusterctl/components/resource/diff"
	"clusterctl/pki"
	"clusterctl/provision/spec"
)

var (
	// secretVariable matches the environment variables that hold a secret. The commands of a spec inherit them all.
	secretVariable = regexp.MustCompile(`(?i)(?:` + sensitiveWord + `|_key|_pass|_pw|_age_identity)$`)
	// secretName matches the names in a free-text field that suggest a secret value.
	secretName = regexp.MustCompile(`(?i)` + sensitiveWord + `$`)
	// storedKey matches the fields of the state that hold keys.
	storedKey = regexp.MustCompile(`\.(key|serviceAccountKey|etcdToken)$`)
)

// largestFile keeps a program or an archive among the host files from slowing down every command.
const largestFile = 256 << 10

// OfSpec returns the secrets that a spec contains or refers to, and those in the environment, given as by os.Environ.
func OfSpec(c *spec.Cluster, environ []string) []string {
	var secrets []string
	variables := map[string]string{}
	for _, entry := range environ {
		name, value, _ := strings.Cut(entry, "=")
		if variables[name] = value; secretVariable.MatchString(name) && value != "true" && value != "false" {
			secrets = append(secrets, value)
		}
	}
	read := func(path string) string {
		if info, err := os.Stat(c.Beside(path)); path == "" || err != nil || !info.Mode().IsRegular() || info.Size() > largestFile {
			return ""
		}
		text, _ := spec.ReadText(c.Beside(path)) // Messages do not quote a file that is not text.
		return string(text)
	}
	_, _ = rewriteMarked(c, func(mark spec.Sensitivity, path, value string) string { // A spec that was decoded also encodes.
		switch mark {
		case spec.SecretSource:
			text := read(value)
			secrets = append(append(secrets, text, variables[value]), unusual(diff.Secrets("", text))...)
		case spec.FreeTextFile:
			secrets = append(secrets, unusual(diff.Secrets("", read(value)))...)
		case spec.FreeText:
			if secrets = append(secrets, unusual(diff.Secrets(path, value))...); secretName.MatchString(path) && !diff.Harmless(value) {
				secrets = append(secrets, value)
			}
		}
		return value
	})
	for _, content := range c.SecretHostContents() {
		secrets = append(secrets, quotable(content.Content+read(content.Source))...)
	}
	return secrets
}

// unusual drops the tokens that would erase ordinary words from a message.
func unusual(tokens []string) []string { return slices.DeleteFunc(tokens, diff.Ordinary) }

// quotable returns what a log may quote of a secret file: all of it, a line, or a token that is no ordinary word.
func quotable(text string) []string {
	out := append(unusual(diff.Tokens(text)), text)
	for line := range strings.Lines(text) {
		out = append(out, line)
	}
	return out
}

// OfHostFiles returns the values of all assignments in the host files that are marked as secret, even ordinary words.
func OfHostFiles(c *spec.Cluster) []string {
	var out []string
	for _, layer := range c.AllHostLayers() {
		for _, f := range layer.Files {
			if !f.Secret {
				continue
			}
			source, _ := c.ReadNamed(f.Source) // Inline content has no source.
			for line := range strings.Lines(f.Content + string(source)) {
				if i := strings.IndexAny(line, "=: \t"); i >= 0 {
					out = append(out, strings.Trim(line[i:], "=: \t\r\n\"',"))
				}
			}
		}
	}
	return out
}

// OfKeys returns the private keys and tokens of a cluster.
func OfKeys(keys *pki.Secrets) ([]string, error) {
	encoded, err := keys.Encode()
	if err != nil {
		return nil, err
	}
	var secrets []string
	_, err = rewrite(json.RawMessage(encoded), func(path, value string) string {
		if storedKey.MatchString(path) {
			decoded, _ := base64.StdEncoding.DecodeString(value)
			secrets = append(secrets, value)
			if strings.HasPrefix(string(decoded), "-----") {
				secrets = append(secrets, string(decoded))
			}
		}
		return value
	})
	return secrets, err
}

// Spec returns the spec with its defaults, and without comments and the values of free-text fields.
func Spec(c *spec.Cluster) ([]byte, error) {
	tree, err := rewriteMarked(c, func(mark spec.Sensitivity, _, value string) string {
		if mark == spec.FreeText {
			return Mark
		}
		return value
	})
	if err != nil {
		return nil, err
	}
	return yaml.Marshal(tree)
}

// rewriteMarked is rewrite for the values in the spec's sensitive fields. It passes the path below the marked field.
func rewriteMarked(c *spec.Cluster, change func(mark spec.Sensitivity, path, value string) string) (any, error) {
	marks := spec.SensitiveFields()
	return rewrite(c, func(path, value string) string {
		for end := len(path); end > 0; end = strings.LastIndexByte(path[:end], '.') {
			if mark, ok := marks[path[:end]]; ok {
				return change(mark, path[end:], value)
			}
		}
		return value
	})
}

// rewrite returns the JSON form of a value after passing each string and number through change. Paths omit list indexes.
func rewrite[T any](value T, change func(path, value string) string) (any, error) {
	text, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	decoder := json.NewDecoder(strings.NewReader(string(text)))
	decoder.UseNumber()
	var tree any
	if err := decoder.Decode(&tree); err != nil {
		return nil, err
	}
	return rewriteNode("", tree, change), nil
}

func rewriteNode(path string, node any, change func(path, value string) string) any {
	switch node := node.(type) {
	case map[string]any:
		for name, child := range node {
			node[name] = rewriteNode(path+"."+name, child, change)
		}
	case []any:
		for i, child := range node {
			node[i] = rewriteNode(path, child, change)
		}
	case string:
		return change(path, node)
	case json.Number:
		if changed := change(path, node.String()); changed != node.String() {
			return changed
		}
	}
	return node
}
