package release

import (
	_ "embed"
	"strings"
)

// The Makefile reads the same file.
//
//go:embed go-toolchain
var goToolchain string

// GoToolchain returns the Go toolchain that builds clusterctl and its bundles by default, such as go1.27.3.
func GoToolchain() string { return strings.TrimSpace(goToolchain) }

// GoVersion returns the Go release in a toolchain's version string, without the text that distributions and experiments append.
func GoVersion(reported string) string {
	version, _, _ := strings.Cut(reported, " ")
	version, _, _ = strings.Cut(version, "-")
	return version
}
