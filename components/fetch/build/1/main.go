// Command clusterctl-fetch transfers artifacts on the host where it runs. It reads a JSON request from standard input and
// prints the path of each file that it has verified and installed. Its argument is one of:
//
//	pull     download from a registry (default); exits with 1 at once if the first file fails
//	receive  read the files from the rest of standard input
//	copy     download from another host
//	serve    serve the listed files to other hosts until standard input ends
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"sync"
	"syscall"
)

// version is stamped by the linker.
var version = "unstamped"

// order is what to fetch, and how.
type order struct {
	Authorization string `json:"authorization"` // header of every request; empty: none
	Proxy         string `json:"proxy"`         // URL of a web proxy; empty: none
	CA            string `json:"ca"`            // authority that the registry's certificate is from, as PEM; empty: one of the system's
	Files         []file `json:"files"`
}

// abreast is how many files come at the same time.
const abreast = 4

func main() {
	showVersion := flag.Bool("version", false, "print the version and exit")
	flag.Parse()
	if *showVersion {
		fmt.Println("clusterctl-fetch", version)
		return
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, flag.Arg(0)); err != nil {
		fmt.Fprintln(os.Stderr, "clusterctl-fetch:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, command string) error {
	stdin, feed := io.Pipe() // unlike os.Stdin, a signal can interrupt it
	context.AfterFunc(ctx, func() { _ = feed.CloseWithError(ctx.Err()) })
	go func() {
		_, err := io.Copy(feed, os.Stdin)
		_ = feed.CloseWithError(err)
	}()
	input := json.NewDecoder(stdin)
	if command == "serve" {
		var o offer
		if err := input.Decode(&o); err != nil {
			return err
		}
		return o.serve(ctx, stdin)
	}
	var o order
	if err := input.Decode(&o); err != nil {
		return err
	}
	done := func(path string) { fmt.Println(path) }
	switch command {
	case "", "pull":
		return o.carryOut(ctx, done)
	case "receive":
		return o.receive(io.MultiReader(input.Buffered(), stdin), done)
	case "copy":
		return o.copyFromPeer(ctx, done)
	}
	return fmt.Errorf("unknown command %q", command)
}

// carryOut tells of each file that is in its place. Its error is that of the first file; what goes wrong later is told on
// standard error.
func (o order) carryOut(ctx context.Context, done func(path string)) error {
	if len(o.Files) == 0 {
		return nil
	}
	client, err := o.client()
	if err != nil {
		return err
	}
	if err := o.Files[0].install(ctx, client, o.Authorization); err != nil {
		return err
	}
	done(o.Files[0].Path)
	var all sync.WaitGroup
	var printing sync.Mutex
	turns := make(chan struct{}, abreast)
	for _, f := range o.Files[1:] {
		all.Go(func() {
			turns <- struct{}{}
			defer func() { <-turns }()
			err := f.install(ctx, client, o.Authorization)
			printing.Lock()
			defer printing.Unlock()
			if err != nil {
				fmt.Fprintf(os.Stderr, "clusterctl-fetch: %s: %v\n", f.Path, err)
				return
			}
			done(f.Path)
		})
	}
	all.Wait()
	return nil
}
