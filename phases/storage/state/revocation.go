package state

import (
	"maps"
	"slices"
)

// StartRevocation records that a credential may work until the given keys are dropped.
func (id *Identity) StartRevocation(leaked string, keys []string) {
	if !slices.Contains(id.Leaked, leaked) {
		id.Leaked = append(slices.Clone(id.Leaked), leaked)
	}
	all := map[string][]string{}
	maps.Copy(all, id.LeakedKeys)
	all[leaked] = keys
	id.LeakedKeys = all
}

// FinishRevocation records that a credential no longer works.
func (id *Identity) FinishRevocation(leaked string) {
	id.Leaked = slices.DeleteFunc(id.Leaked, func(what string) bool { return what == leaked })
	delete(id.LeakedKeys, leaked)
}
