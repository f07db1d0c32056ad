package addon

import (
	"context"
	"slices"

	"clusterctl/components/addon/source"
	"clusterctl/components/resource"
	"clusterctl/provision/spec"
)

// Own returns the add-ons of a spec in installation order. Objects that those in before have are not returned again.
func Own(ctx context.Context, c *spec.Cluster, files source.Reader, before []Addon) ([]Addon, error) {
	for _, a := range before {
		files.Before = append(files.Before, a.Objects...)
	}
	files.PodSecurity = c.AllAddons().PodSecurityLevels()
	entries, err := installOrder(ctx, c, files)
	if err != nil {
		return nil, err
	}
	var out []Addon
	for _, e := range entries {
		objects, err := e.read(ctx, files)
		if err != nil {
			return nil, err
		}
		files.Before = append(files.Before, objects...)
		objects = slices.DeleteFunc(slices.Clone(objects), func(o resource.Resource) bool { return Replace(out, o) })
		out = append(out, Addon{Title: e.Name, Objects: objects, Own: true, After: e.After, Overtaken: e.overtaken, First: e.first})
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
