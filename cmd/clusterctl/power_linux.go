package main

import (
	"context"
	"os"

	"clusterctl/provision/local"
)

// serveLocalPower does not return if the local provider has started this process as its power service.
func serveLocalPower(ctx context.Context) {
	if os.Args[0] != local.PowerServiceName || len(os.Args) != 2 {
		return
	}
	if local.ServePower(ctx, os.Stdin, os.Args[1]) != nil {
		os.Exit(1)
	}
	os.Exit(0)
}
