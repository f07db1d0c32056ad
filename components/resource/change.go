package resource

import "strings"

// Op is the kind of a Change.
type Op string

// Values of Op.
const (
	Added   Op = "add"
	Removed Op = "remove"
	Changed Op = "change"
)

// Change is one difference between a live resource and the desired one. It contains no secret.
type Change struct {
	Op    Op     `json:"op"`
	Field string `json:"field,omitempty"` // a flag, a field path or an attribute; empty for a line of a text file
	Old   string `json:"old,omitempty"`
	New   string `json:"new,omitempty"`
}

// SplitDigest reverses FileDigest and ModeDigest. It returns false for any other digest.
func SplitDigest(digest string) (sum, mode, owner string, ok bool) {
	switch parts := strings.Split(digest, " "); len(parts) {
	case 2:
		return "", parts[0], parts[1], true
	case 3:
		return parts[0], parts[1], parts[2], true
	}
	return "", "", "", false
}
