//go:build !linux

package main

import "context"

// serveLocalPower does nothing, because only Linux has local hosts.
func serveLocalPower(context.Context) {}
