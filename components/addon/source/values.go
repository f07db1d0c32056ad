package source

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"helm.sh/helm/v4/pkg/strvals"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/yaml"

	"clusterctl/components/resource"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// release returns a release with its values and without its chart.
func (r Reader) release(c spec.Chart) (out resource.Release, err error) {
	out = resource.Release{Name: c.Name, Namespace: c.Namespace, Source: c.Chart, Timeout: c.HookTimeout(), PodSecurity: r.PodSecurity, Missing: r.missing(c)}
	if out.Missing != nil && !r.Keep {
		return out, out.Missing
	}
	for _, name := range slices.Sorted(maps.Values(c.SecretValues)) {
		out.Secrets = append(out.Secrets, r.secret(name))
	}
	merged, err := r.values(c)
	if err != nil {
		return out, err
	}
	if out.Redacted, err = withSecrets(c, merged, placeholder); err != nil {
		return out, err
	}
	out.Values, err = withSecrets(c, merged, r.secret)
	return out, err
}

// values merges the values files of a chart as Helm does, and then the inline values like one more file.
func (r Reader) values(c spec.Chart) (map[string]any, error) {
	out := map[string]any{}
	for _, name := range c.ValuesFiles {
		path := spec.JoinPath(r.Dir, name)
		text, err := spec.ReadValues(path)
		if err != nil {
			return nil, err
		}
		values, err := parseValues(resource.ChartFile{Name: path, Data: text})
		if err != nil {
			return nil, err
		}
		out = loader.MergeMaps(out, values)
	}
	text, err := yaml.Marshal(c.Values)
	if err != nil {
		return nil, err
	}
	inline, err := parseValues(resource.ChartFile{Name: "values", Data: text})
	return loader.MergeMaps(out, inline), err
}

func parseValues(file resource.ChartFile) (map[string]any, error) {
	if err := spec.FileLimits().Add(file.Name, file.Data); err != nil {
		return nil, err
	}
	values, err := loader.LoadValues(bytes.NewReader(file.Data))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file.Name, err)
	}
	return values, nil
}

// withSecrets returns the merged values as JSON, with the text of each secret value at its path.
func withSecrets(c spec.Chart, merged map[string]any, secret func(variable string) string) ([]byte, error) {
	out := runtime.DeepCopyJSON(merged)
	for _, path := range slices.Sorted(maps.Keys(c.SecretValues)) {
		name := c.SecretValues[path]
		placed := false // a path without an end is no error to Helm
		err := strvals.ParseIntoFile(path+"="+name, out, func(text []rune) (any, error) {
			placed = string(text) == name
			return secret(name), nil
		})
		if err != nil || !placed {
			return nil, remedy.With(fmt.Errorf("secretValues: %q is not a valid value path", path),
				remedy.Do("use the path syntax of \"helm --set\", such as auth.password or users[0].password"))
		}
	}
	return json.Marshal(out)
}

// RedactedValues returns the merged values of a chart, with placeholders for the secret ones.
func (r Reader) RedactedValues(c spec.Chart) (out map[string]any, err error) {
	merged, err := r.values(c)
	if err != nil {
		return nil, err
	}
	text, err := withSecrets(c, merged, placeholder)
	if err == nil {
		err = json.Unmarshal(text, &out)
	}
	return out, err
}

// secret returns a secret value; where it is missing and is not needed, the name of its variable.
func (r Reader) secret(name string) string { return cmp.Or(r.Getenv(name), placeholder(name)) }

func placeholder(name string) string { return "$" + name }

// missing names the first secret value of a chart that is missing; nil: there is none.
func (r Reader) missing(c spec.Chart) error {
	for _, path := range slices.Sorted(maps.Keys(c.SecretValues)) {
		if name := c.SecretValues[path]; r.Getenv(name) == "" {
			return remedy.With(fmt.Errorf("the secret value %s is missing", path), remedy.Do("provide it in the environment variable %s", name))
		}
	}
	return nil
}
