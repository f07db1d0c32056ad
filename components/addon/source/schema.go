package source

import (
	"bytes"
	"slices"

	"github.com/santhosh-tekuri/jsonschema/v6"
	chart "helm.sh/helm/v4/pkg/chart/v2"
)

// selfContained reports whether the values schemas of a chart and its subcharts compile without any other file or URL.
// Helm reads whatever a schema refers to.
func selfContained(c *chart.Chart) bool {
	if slices.ContainsFunc(c.Dependencies(), func(sub *chart.Chart) bool { return !selfContained(sub) }) {
		return false
	}
	if c.Schema == nil {
		return true
	}
	const location = "file:///values.schema.json" // as in Helm
	compiler := jsonschema.NewCompiler()
	compiler.UseLoader(jsonschema.SchemeURLLoader{})
	schema, err := jsonschema.UnmarshalJSON(bytes.NewReader(c.Schema))
	if err != nil || compiler.AddResource(location, schema) != nil {
		return false
	}
	_, err = compiler.Compile(location)
	return err == nil
}
