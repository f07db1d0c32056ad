package resource

// Unique keeps the first resource of each key. Components that share a file both list it.
func Unique(rs []Resource) []Resource {
	seen := make(map[Key]bool, len(rs))
	out := make([]Resource, 0, len(rs))
	for _, r := range rs {
		if !seen[r.Key()] {
			seen[r.Key()] = true
			out = append(out, r)
		}
	}
	return out
}
