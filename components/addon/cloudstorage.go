package addon

import (
	"slices"

	"clusterctl/components"
	"clusterctl/components/csi"
	"clusterctl/components/resource"
	"clusterctl/provision/spec"
)

// cloudStorage returns the CSI driver of the cloud, if the spec enables it. Its images come from a registry.
func cloudStorage(c *spec.Cluster) ([]Addon, error) {
	if !c.UsesCloudStorage() {
		return nil, nil
	}
	objects, err := csi.Objects(c)
	return []Addon{{Title: "cloud storage", Objects: objects}}, err
}

// SetCredentials puts the passwords that the spec names into the objects of the built-in add-ons.
func SetCredentials(addons []Addon, c *spec.Cluster, texts components.Texts) error {
	if !c.UsesCloudStorage() || c.Spec.Provider.VSphere == nil {
		return nil
	}
	secret, err := csi.Secret(c, texts)
	if err != nil {
		return err
	}
	for _, a := range addons {
		if i := slices.IndexFunc(a.Objects, func(o resource.Resource) bool { return o.Key() == secret.Key() }); i >= 0 && !a.Own {
			a.Objects[i] = secret
		}
	}
	return nil
}
