package redact

import (
	"encoding/json"
	"slices"
	"strings"

	"clusterctl/components/resource"
	"clusterctl/components/resource/diff"
	"clusterctl/provision/spec"
)

// SpecHash returns a hash of a spec that can be published. It is that of the files, unless they contain a secret. It then
// covers the spec without its secrets, so that a reader cannot test guesses.
func SpecHash(c *spec.Cluster) string {
	if len(InlineSecrets(c)) == 0 {
		return c.Hash
	}
	return SettingsHash(c)
}

// SettingsHash returns a hash of a spec without its secrets. Comments and formatting do not affect it.
func SettingsHash(c *spec.Cluster) string {
	public, _ := withoutInlineSecrets(c)
	text, _ := json.Marshal(public) // It was decoded from JSON.
	return resource.Sum(text)
}

// InlineSecrets returns the secrets that SpecHash leaves out, sorted.
func InlineSecrets(c *spec.Cluster) []string {
	_, secrets := withoutInlineSecrets(c)
	return slices.Sorted(slices.Values(secrets))
}

func withoutInlineSecrets(c *spec.Cluster) (public any, secrets []string) {
	contents := c.SecretHostContents()
	public, _ = rewriteMarked(c, func(mark spec.Sensitivity, path, value string) string { // A spec that was decoded also encodes.
		if mark != spec.FreeText || value == "" {
			return value
		}
		found := diff.Secrets(path, value)
		if secretName.MatchString(path) && !diff.Harmless(value) || slices.ContainsFunc(contents, func(f spec.FileContent) bool { return f.Content == value }) {
			found = []string{value}
		}
		for _, secret := range found {
			secrets, value = append(secrets, path+"="+secret), strings.ReplaceAll(value, secret, Mark)
		}
		return value
	})
	return public, secrets
}
