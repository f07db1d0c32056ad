package release

import (
	_ "embed"
	"fmt"
	"strings"
)

// The Makefile reads the same file.
//
//go:embed go-toolchain
var goToolchain string

// GoToolchain returns the Go toolchain that builds the releases, such as go1.27.5. Other builds use the installed Go,
// unless it is older.
func GoToolchain() string { return strings.TrimSpace(goToolchain) }

// GoVersion returns the Go release in a toolchain's version string, without the text that distributions and experiments append.
func GoVersion(reported string) string {
	version, _, _ := strings.Cut(reported, " ")
	version, _, _ = strings.Cut(version, "-")
	return version
}

// goPatchesPerMinor is how many patches of a Go release appear before the next release, such as 1.26.7 with 1.27.0. The Go
// team patches both on the same day.
const goPatchesPerMinor = 7

// GoLacksFixes reports whether a Go toolchain predates the security fixes of another, also across minor versions:
// go1.27.3 has the fixes of go1.26.10, but not those of go1.26.11. It is false if either is not a release.
func GoLacksFixes(toolchain, of string) bool {
	level := func(reported string) (n int, ok bool) {
		var minor, patch int
		_, err := fmt.Sscanf(GoVersion(reported), "go1.%d.%d", &minor, &patch)
		return minor*goPatchesPerMinor + patch, err == nil
	}
	have, known := level(toolchain)
	want, wantKnown := level(of)
	return known && wantKnown && have < want
}
