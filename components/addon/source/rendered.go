package source

import (
	"slices"

	"clusterctl/components/resource"
)

// Rendered returns the objects of a manifest that Helm rendered, in its order and each in its namespace. If an object
// appears twice, the later one wins, as it does when Helm applies them.
func (r Reader) Rendered(name, manifest, namespace string) ([]resource.Manifest, error) {
	objects, err := documents(name, []byte(manifest))
	if err != nil {
		return nil, Quiet(err)
	}
	if _, err := r.place(objects, namespace); err != nil {
		return nil, err
	}
	var out []resource.Manifest
	for _, o := range objects {
		m, err := resource.ManifestOf(o.Object)
		if err != nil {
			return nil, err
		}
		key := m.Key()
		out = append(slices.DeleteFunc(out, func(other resource.Manifest) bool { return other.Key() == key }), m)
	}
	return out, nil
}

// Namespaces returns those of the named namespaces that neither Kubernetes nor an earlier add-on creates.
func (r Reader) Namespaces(names []string) ([]resource.Resource, error) {
	return r.resources(r.withSpaces(names))
}
