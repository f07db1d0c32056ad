// Package simulation runs the real CLI on a simulated world. It has only tests. See docs/design/histories.md.
package simulation
