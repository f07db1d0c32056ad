package containerd

import (
	"slices"
	"strings"

	"clusterctl/components"
	"clusterctl/provision/spec"
)

// Files that contain the proxy for image pulls.
const (
	UnitPath    = components.UnitDir + "/containerd.service"
	ProxyCAPath = proxyCAPath
)

// RegistryOfFile returns the name in spec.registries that a path configures, or "" for a path outside RegistriesDir.
func RegistryOfFile(path string) string {
	rest, ok := strings.CutPrefix(path, RegistriesDir+"/")
	name, _, _ := strings.Cut(rest, "/")
	switch {
	case !ok:
		return ""
	case name == directory(spec.AnyRegistry):
		return spec.AnyRegistry
	}
	return name
}

// RegistryOfImage returns the registry in an image name, as the kubelet reads it.
func RegistryOfImage(image string) string {
	if first, _, ok := strings.Cut(image, "/"); ok && (strings.ContainsAny(first, ".:") || first == "localhost") {
		return first
	}
	return "docker.io"
}

// Configures reports whether an entry of spec.registries applies to an image. The entry may be one that the spec has lost.
func Configures(c *spec.Cluster, entry, image string) bool {
	registry := RegistryOfImage(image)
	return entry == registry || entry == spec.AnyRegistry && !slices.ContainsFunc(c.Spec.Registries, func(r spec.Registry) bool { return r.Name == registry })
}
