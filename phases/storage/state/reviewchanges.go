package state

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
)

// changes says how facts differ from those of the state that the last valid signature lists.
func (d *Dir) changes(facts []string) []string {
	files := map[string]json.RawMessage{}
	var unknown []string
	for _, s := range d.signed {
		if s.problem != "" && s.manifest.Files == nil {
			return []string{"no valid signature shows what the state was before, so check everything above"}
		}
		for _, name := range slices.Sorted(maps.Keys(s.digests)) {
			if _, done := files[name]; done { // Both manifests can cover the host keys.
				continue
			}
			data, found := d.signedVersion(s, name)
			if files[name] = data; !found {
				unknown = append(unknown, name)
			}
		}
	}
	before, err := (&Dir{Sealed: d.Sealed, path: d.path, signed: []*signedSet{}, borrowed: files, decided: map[string]string{sealedName: "signed"}}).facts()
	var out []string
	if len(unknown) > 0 {
		out = append(out, "the signed version of "+strings.Join(unknown, " and ")+" is not available, so what follows from it counts as new")
	}
	if err != nil {
		return append(out, "the signed state cannot be read, so check everything above")
	}
	for _, fact := range before {
		if len(unknown) == 0 && !slices.Contains(facts, fact) {
			out = append(out, "gone: "+fact)
		}
	}
	for _, fact := range facts {
		if !slices.Contains(before, fact) {
			out = append(out, "new: "+fact)
		}
	}
	return out
}

// signedVersion returns a file as a manifest lists it, or nil if it lists none.
func (d *Dir) signedVersion(s *signedSet, name string) (data []byte, found bool) {
	if s.problem == "" || s.vouchesFor(name) {
		data, _, err := d.load(name)
		return data, err == nil
	}
	signed := s.manifest.digests(name)
	if slices.Contains(signed, missing) {
		return nil, true
	}
	if d.Earlier == nil || d.shares(name) {
		return nil, false
	}
	for data := range d.Earlier(d.file(name)) {
		if slices.Contains(signed, digestOf(name, data)) {
			return data, true
		}
	}
	return nil, false
}
