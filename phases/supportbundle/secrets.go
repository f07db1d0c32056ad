package supportbundle

import (
	"encoding/base64"
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"clusterctl/pki"
	"clusterctl/provision/spec"
)

// secretVariables are the environment variables with secrets that clusterctl reads whatever the spec says.
var secretVariables = []string{
	"CLUSTERCTL_AGE_IDENTITY", "CLUSTERCTL_SUDO_PASSWORD", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN", "VSPHERE_PASSWORD", "PULUMI_CONFIG_PASSPHRASE", "PULUMI_ACCESS_TOKEN",
}

var (
	// secretReference matches the spec fields that name a variable or file with a secret.
	secretReference = regexp.MustCompile(`\.(passwordVariable|passwordPath|secretAccessKeyPath|keyFile|configPath|secretValues\..*|authorities\.\w+\.keyPath)$`)
	// inlineSecret matches the spec fields whose name suggests a secret value.
	inlineSecret = regexp.MustCompile(`(?i)` + sensitiveWord + `$`)
	// freeForm matches the spec fields that can hold a secret under any name.
	freeForm = regexp.MustCompile(`\.(charts\.values|signCommand|command|host\.(files|units|staticPods|containerdDropIns)(\.dropIns)?\.content)(\.|$)`)
	// storedKey matches the fields of the state that hold keys.
	storedKey = regexp.MustCompile(`\.(key|serviceAccountKey|etcdToken)$`)
)

// Secrets returns the secrets that this machine knows. The keys may be nil.
func Secrets(c *spec.Cluster, keys *pki.Secrets, getenv func(string) string) ([]string, error) {
	var secrets []string
	for _, name := range secretVariables {
		secrets = append(secrets, getenv(name))
	}
	secrets = append(secrets, secretFiles(c)...)
	_, err := rewrite(c, func(path, value string) string {
		switch {
		case secretReference.MatchString(path) && !strings.Contains(path, ".charts.values."):
			text, _ := os.ReadFile(c.Beside(value)) // It is either a file or a variable.
			secrets = append(secrets, string(text), getenv(value))
		case inlineSecret.MatchString(path):
			secrets = append(secrets, value)
		}
		return value
	})
	if err != nil || keys == nil {
		return secrets, err
	}
	encoded, err := keys.Encode()
	if err != nil {
		return nil, err
	}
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
	return slices.Compact(slices.Sorted(slices.Values(secrets))), err
}

// secretFiles returns the contents of the secret host files. A log may quote one line, or the value of an assignment.
func secretFiles(c *spec.Cluster) []string {
	var out []string
	for _, layer := range c.AllHostLayers() {
		for _, f := range layer.Files {
			if !f.Secret {
				continue
			}
			source, _ := os.ReadFile(c.Beside(f.Source)) // Inline content has no source.
			text := f.Content + string(source)
			out = append(out, text)
			for line := range strings.Lines(text) {
				out = append(out, line)
				if i := strings.IndexAny(line, "=: \t"); i >= 0 {
					out = append(out, strings.Trim(line[i:], "=: \t\r\n\"',"))
				}
			}
		}
	}
	return out
}

// Spec returns the spec with its defaults, and without comments, chart values, commands and the contents of host files.
func Spec(c *spec.Cluster) ([]byte, error) {
	tree, err := rewrite(c, func(path, value string) string {
		if freeForm.MatchString(path) || inlineSecret.MatchString(path) {
			return redacted
		}
		return value
	})
	if err != nil {
		return nil, err
	}
	return yaml.Marshal(tree)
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
