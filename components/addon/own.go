package addon

import (
	"context"
	"slices"

	"clusterctl/components/addon/source"
	"clusterctl/components/resource"
	"clusterctl/provision/spec"
)

// Own returns the add-ons that a spec brings, in its order: manifests, then charts. Objects that those in before have are not
// returned again.
func Own(ctx context.Context, c *spec.Cluster, files source.Reader, before []Addon) ([]Addon, error) {
	for _, a := range before {
		files.Before = append(files.Before, a.Objects...)
	}
	files.PodSecurity = c.Spec.Addons.PodSecurityLevels()
	var out []Addon
	add := func(title string, objects []resource.Resource) {
		files.Before = append(files.Before, objects...)
		objects = slices.DeleteFunc(slices.Clone(objects), func(o resource.Resource) bool { return Replace(out, o) })
		out = append(out, Addon{Title: title, Objects: objects, Own: true})
	}
	for _, m := range c.Spec.Addons.Manifests {
		objects, err := files.Manifests(m)
		if err != nil {
			return nil, err
		}
		add(m.Name, objects)
	}
	for _, chart := range c.Spec.Addons.Charts {
		objects, err := files.Chart(ctx, chart)
		if err != nil {
			return nil, err
		}
		add(chart.Name, objects)
	}
	return out, nil
}

// Replace puts an object in the place of the one that has its name in an add-on before: a namespace that was only named there.
func Replace(before []Addon, o resource.Resource) bool {
	for _, a := range before {
		if i := slices.IndexFunc(a.Objects, func(had resource.Resource) bool { return had.Key() == o.Key() }); i >= 0 {
			a.Objects[i] = o
			return true
		}
	}
	return false
}
