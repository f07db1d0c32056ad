package cloud

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"clusterctl/provision/cloud/engine"
)

// review previews the program without the resources in leave, and corrects the steps of hosts. It records in k.held
// the resources that must not be updated because of a read-back difference.
func (k *known) review(ctx context.Context, leave, ask []string) ([]engine.Step, error) {
	steps, err := k.engine.Preview(ctx, k.preview, leave, ask, k.spot())
	if err != nil {
		return nil, k.told(err)
	}
	k.held, k.adopting = nil, nil
	for _, s := range steps {
		if s.Adopted {
			k.adopting = append(k.adopting, s.ID)
		}
		if fields, postponed := k.readBack(s); len(fields) > 0 {
			k.held = append(k.held, s.URN)
			k.noteReadBack(s, fields, postponed)
		}
	}
	if len(k.held) > 0 { // the first preview also changes whatever depends on these resources
		if steps, err = k.engine.Preview(ctx, k.preview, slices.Concat(leave, k.held), ask, k.spot()); err != nil {
			return nil, k.told(err)
		}
	}
	for i, s := range steps {
		if !slices.Contains(k.held, s.URN) {
			steps[i] = k.refine(s)
		}
	}
	k.withDisks(steps)
	return steps, nil
}

// readBack returns the fields for which the provider would stop or replace a host or its disk although the spec did not
// change them. Clouds normalize values, and CSI drivers attach volumes. postponed are the spec changes that cannot be
// applied without that update. If the spec itself requires a replacement, there are no such fields.
func (k *known) readBack(s engine.Step) (fields, postponed []string) {
	disk := s.Type == k.kind.disk && hostOf(s) != "" && s.Op == engine.Replace
	if !disk && !isHost(*k, s) || s.Op == engine.Same || s.Op == engine.Create || s.Op == engine.Delete {
		return nil, nil
	}
	changed, refined := k.specChanges(s), k.refine(s)
	reported := slices.Concat(s.Fields, s.Forcing)
	paths := slices.Concat(refined.Fields, refined.Forcing)
	if len(changed) == 0 {
		paths = append(paths, s.Fields...) // including the blocks that refine drops
	}
	for _, path := range paths {
		fromSpec := slices.Contains(changed, path) || !slices.Contains(reported, path) || path == "provider"
		switch {
		case k.kind.live(path) && !slices.Contains(refined.Forcing, path):
			if fromSpec {
				postponed = append(postponed, path)
			}
		case fromSpec:
			return nil, nil
		default:
			fields = append(fields, path)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(fields))), postponed
}

func (k *known) noteReadBack(s engine.Step, fields, postponed []string) {
	if k.notes == nil {
		return
	}
	text := fmt.Sprintf("%s is left unchanged: %s reports a difference in %s that does not come from the spec", s.Name, k.kind.name, strings.Join(fields, ", "))
	if len(postponed) > 0 {
		text += fmt.Sprintf("; changes to %s take effect when the host is replaced", strings.Join(postponed, ", "))
	}
	*k.notes = append(*k.notes, text)
}
