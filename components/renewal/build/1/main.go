// Command clusterctl-renewal puts certificates that a host has in store in the place of those that end. Programs take
// them without a restart. It is run by a timer, needs nobody and no other host, and has no key of an authority.
package main

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// version is stamped by the linker.
var version = "unstamped"

func main() {
	path := flag.String("config", "", "JSON `file` that lists the certificates to renew")
	showVersion := flag.Bool("version", false, "print the version and exit")
	flag.Parse()
	if *showVersion {
		fmt.Println("clusterctl-renewal", version)
		return
	}
	if *path == "" {
		fmt.Fprintln(os.Stderr, "clusterctl-renewal: --config FILE is missing")
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, *path, time.Now, slog.New(slog.NewTextHandler(os.Stderr, nil))); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
