package adoption

import (
	"path"

	"clusterctl/components"
	"clusterctl/components/resource"
)

// ReplacingDirectives returns the directives with which a drop-in turns a unit into another service.
func ReplacingDirectives() []string {
	return []string{"ExecStart", "Type", "User", "Group", "DynamicUser", "RootDirectory", "RootImage"}
}

// MaskPath returns the path of the file that hides or replaces a drop-in.
func MaskPath(dropIn string) string {
	return path.Join(components.UnitDir, path.Base(path.Dir(dropIn)), path.Base(dropIn))
}

// Masks returns the files that hide a component's drop-ins. paths are results of MaskPath, of any component.
func Masks(host, component string, paths []string) (out []resource.Resource) {
	for _, file := range paths {
		if path.Base(path.Dir(file)) == component+".service.d" {
			out = append(out, components.Public(host, file, []byte("# Written by clusterctl. This file hides a drop-in that replaced the unit's command.\n")))
		}
	}
	return out
}
