package cloud

import (
	"context"
	"path"
	"slices"

	"clusterctl/provision/cloud/engine"
	"clusterctl/provision/remedy"
)

// resourceIDs lists IDs by resource type. An ID may be the last part of a path.
type resourceIDs map[string][]string

func (ids resourceIDs) deletedBy(s engine.Step) bool {
	return s.Op == engine.Delete && s.ID != "" && slices.ContainsFunc(ids[s.Type], func(id string) bool { return path.Base(id) == path.Base(s.ID) })
}

// refuseExisting refuses to delete a resource that clusterctl created, and that the spec now names as an existing one.
func refuseExisting(k known, steps []engine.Step) error {
	i := slices.IndexFunc(steps, k.kind.existing.deletedBy)
	if i < 0 {
		return nil
	}
	return remedy.With(remedy.Refuse("%s: cannot use %s %s as an existing resource, because clusterctl created it and would delete it", k.kind.field,
		k.kind.word(steps[i].Type), path.Base(steps[i].ID)), remedy.Do("revert the change, or name a resource that you created"))
}

// retain makes the engine forget the resources that the user takes over, instead of deleting them.
func (k known) retain(ctx context.Context) error {
	var kept []string
	for _, t := range k.state.Things {
		if k.kind.retained.deletedBy(deletion(t)) {
			kept = append(kept, t.URN)
		}
	}
	if len(kept) == 0 {
		return nil
	}
	return k.engine.Retain(ctx, kept)
}
