package faults

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
)

// hostState describes each file by its path, and each running unit as "unit NAME".
type hostState map[string]string

var (
	// scratch matches what may differ between two hosts that are equivalent: caches, the copies for a rollback, which
	// last until the next change, and the temporary files of interrupted writes.
	scratch = regexp.MustCompile(`^/var/lib/clusterctl/(artifacts|former)/|/\.[^/]+\.(clusterctl-[\d.]+|former)$|\.(part|new)$`)
	// bookkeeping matches clusterctl's own records and the files that finalizing hides, which have intermediate states.
	bookkeeping = regexp.MustCompile(`^/var/lib/clusterctl/|clusterctl-trial|\.retired$`)
	// unitState matches whether a unit runs and is enabled.
	unitState = regexp.MustCompile(`^unit |\.wants/`)
	timestamp = regexp.MustCompile(`\d{8}T\d{6}Z`)
	// entryHistory matches the fields of an original's entry that depend on the earlier runs and are not restored: the checksums
	// of all contents that were written, and the state of a unit that is only restarted.
	entryHistory = regexp.MustCompile(`^(file\t.*\t|unit\t\S+\tpassive\S*\t).*`)
)

func (h *target) state() hostState {
	s := hostState{}
	for path, f := range h.Files() {
		if !f.Mode.IsDir() {
			s[timestamp.ReplaceAllString(path, "TIME")] = fmt.Sprint(f.Mode, " ", entryHistory.ReplaceAllString(f.Content, "$1"))
		}
	}
	for name, inputs := range h.Running() {
		s["unit "+name] = inputs
	}
	return s.without(scratch)
}

func (s hostState) without(pattern *regexp.Regexp) hostState {
	s = maps.Clone(s)
	maps.DeleteFunc(s, func(key, _ string) bool { return pattern.MatchString(key) })
	return s
}

// differences describes the entries that match none of the allowed states. An absent entry counts as a value.
func (s hostState) differences(allowed ...hostState) hostState {
	out := hostState{}
	for _, other := range append(allowed, s) {
		for key := range other {
			if !slices.ContainsFunc(allowed, func(a hostState) bool { return a[key] == s[key] }) {
				out[key] = fmt.Sprintf("is %.120q, want %.120q", s[key], allowed[0][key])
			}
		}
	}
	return out
}

func (s hostState) String() (text string) {
	for _, key := range slices.Sorted(maps.Keys(s)) {
		text += "\n" + key + " " + s[key]
	}
	return text
}
