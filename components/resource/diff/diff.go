// Package diff describes how live resources differ from the desired ones, without revealing secrets. It is pure.
package diff

import (
	"bytes"
	"maps"
	"path"
	"slices"
	"unicode/utf8"

	"clusterctl/components/resource"
)

// Hidden replaces text that may be a secret.
const Hidden = "(hidden)"

// Unreadable stands for the content of a file that could not be read.
const Unreadable = "(could not be read)"

// Opaque returns the change of a field whose values are replaced by Hidden or Unreadable.
func Opaque(field, placeholder string) resource.Change {
	return resource.Change{Op: resource.Changed, Field: field, Old: placeholder, New: placeholder}
}

// NeedsContent reports whether File uses the live content of a file. Only the certificates of a secret file are described,
// and nothing of one that the user has marked as secret.
func NeedsContent(want resource.File) bool {
	return !want.Secret || want.Setting == nil && isPEM(want.Content)
}

// File describes how the live content of a file differs from the desired one. A new file has no live content.
func File(live []byte, want resource.File) []resource.Change {
	var out []resource.Change
	switch {
	case bytes.Equal(live, want.Content):
		return nil
	case !NeedsContent(want):
	case isPEM(want.Content):
		out = certificates(live, want.Content)
	case !want.Secret && utf8.Valid(live) && utf8.Valid(want.Content):
		if out = textFile(string(live), string(want.Content), path.Ext(want.Path)); len(out) == 0 {
			out = []resource.Change{{Op: resource.Changed, Field: "whitespace or order"}}
		}
	}
	if len(out) == 0 {
		return []resource.Change{Opaque("content", Hidden)}
	}
	return out
}

func textFile(live, want, extension string) []resource.Change {
	c := comparison{old: liveFilter(want)}
	switch extension {
	case ".service", ".timer":
		c.units(live, want)
	case ".yaml", ".json", ".conflist":
		if c.documents(live, want); len(c.changes) == 0 { // The live file is malformed, or only comments differ.
			c.lines("", live, want)
		}
	default:
		c.lines("", live, want)
	}
	return c.changes
}

// comparison collects the changes between two versions, each of which has its own filter.
type comparison struct {
	old, new filter
	changes  []resource.Change
}

// add records a change of values that are already filtered. A nil value is absent.
func (c *comparison) add(field string, from, to *string) {
	change := resource.Change{Op: resource.Changed, Field: field}
	if from == nil {
		change.Op = resource.Added
	} else {
		change.Old = clip(*from)
	}
	if to == nil {
		change.Op = resource.Removed
	} else {
		change.New = clip(*to)
	}
	c.changes = append(c.changes, change)
}

// longestValue is the number of characters that are shown of a value or line.
const longestValue = 400

func clip(value string) string {
	if runes := []rune(value); len(runes) > longestValue {
		return string(runes[:longestValue]) + "..."
	}
	return value
}

// public compares named values that cannot be secret.
func (c *comparison) public(live, want map[string]string) {
	for _, name := range union(live, want) {
		if from, to := lookUp(live, name), lookUp(want, name); from == nil || to == nil || *from != *to {
			c.add(name, from, to)
		}
	}
}

func lookUp(values map[string]string, name string) *string {
	if value, ok := values[name]; ok {
		return &value
	}
	return nil
}

// union returns the sorted keys of both maps.
func union[V any](a, b map[string]V) []string {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	slices.Sort(keys)
	return slices.Compact(keys)
}

// Permissions compares the modes and owners in the digests of a file or directory.
func Permissions(live, want string) []resource.Change {
	_, liveMode, liveOwner, known := resource.SplitDigest(live)
	_, mode, owner, ok := resource.SplitDigest(want)
	var c comparison
	if known && ok {
		c.public(map[string]string{"mode": liveMode, "owner": liveOwner}, map[string]string{"mode": mode, "owner": owner})
	}
	return c.changes
}

// Node compares the labels, taints and provider ID that clusterctl manages.
func Node(live, want resource.Node) []resource.Change {
	var c comparison
	c.public(nodeFields(live), nodeFields(want))
	return c.changes
}

func nodeFields(n resource.Node) map[string]string {
	out := map[string]string{}
	for _, labels := range []map[string]string{n.Initial, n.Labels} {
		for key, value := range labels {
			out["label "+key] = value
		}
	}
	for _, t := range n.Taints {
		out["taint "+t.Key+":"+string(t.Effect)] = t.Value
	}
	if n.ProviderID != "" {
		out["providerID"] = n.ProviderID
	}
	return out
}
