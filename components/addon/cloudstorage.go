package addon

import (
	"slices"

	"clusterctl/components"
	"clusterctl/components/csi"
	"clusterctl/provision/spec"
)

const cloudStorageTitle = "cloud storage"

// cloudStorage returns the CSI driver of the cloud, if the spec enables it. Its images come from a registry.
func cloudStorage(c *spec.Cluster) ([]Addon, error) {
	if !c.UsesCloudStorage() {
		return nil, nil
	}
	objects, err := csi.Objects(c)
	return []Addon{{Title: cloudStorageTitle, Objects: objects}}, err
}

// SetCredentials puts the passwords and CA certificates that the spec names into the objects of the built-in add-ons.
func SetCredentials(addons []Addon, c *spec.Cluster, texts components.Texts) error {
	if !c.UsesCloudStorage() {
		return nil
	}
	objects, err := csi.ObjectsWith(c, texts)
	if err != nil {
		return err
	}
	without, err := csi.Objects(c)
	if err != nil {
		return err
	}
	builtIn := slices.DeleteFunc(slices.Clone(addons), func(a Addon) bool { return a.Own })
	for i, o := range objects {
		if o.Digest() != without[i].Digest() { // The spec's add-ons may have replaced one of the others.
			Replace(builtIn, o)
		}
	}
	return nil
}
