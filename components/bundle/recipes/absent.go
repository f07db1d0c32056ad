//go:build !recipes

package recipes

var embedded []byte
