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
	if leaked == leakedState && len(id.LeakedKeys[leaked]) == 0 { // Someone who is removed later may know the new keys.
		id.Departed = slices.Clone(id.Departed)
		for i := range id.Departed {
			id.Departed[i].Revoking = true
		}
	}
	all := map[string][]string{}
	maps.Copy(all, id.LeakedKeys)
	all[leaked] = keys
	id.LeakedKeys = all
}

// FinishRevocation records that a credential no longer works. turns is that of the new keys.
func (id *Identity) FinishRevocation(leaked string, turns int) {
	if leaked == leakedState {
		id.Departed, id.RevokedTurns = slices.DeleteFunc(id.Departed, func(d Departure) bool { return d.Revoking }), turns
	}
	id.Leaked = slices.DeleteFunc(id.Leaked, func(what string) bool { return what == leaked })
	delete(id.LeakedKeys, leaked)
}
