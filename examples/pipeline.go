// Package examples embeds the example files that clusterctl can write for a user.
package examples

import "embed"

// Pipeline has the scripts and the CI configurations of the directory gitops, without its specs.
//
//go:embed gitops/ci gitops/.github gitops/.gitlab-ci.yml
var Pipeline embed.FS
