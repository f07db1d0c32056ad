// Package ext provides the types that Traefik embeds so that a distribution can add configuration fields.
// This build adds none.
package ext

// HTTP is embedded in the HTTP configuration.
type HTTP struct{}

// Router is embedded in each HTTP router.
type Router struct{}
