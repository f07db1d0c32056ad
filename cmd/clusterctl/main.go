// Command clusterctl turns a spec file into a running Kubernetes cluster and keeps it that way.
package main

import (
	"context"
	"io"
	"log"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"k8s.io/klog/v2"

	"clusterctl/cmd/internal/cli"
	"clusterctl/cmd/internal/view"
	"clusterctl/components/addon/source"
	"clusterctl/phases/backup/isolation"
)

func main() {
	abortOnCrash()
	if os.Args[0] == isolation.SupervisorName {
		os.Exit(isolation.Supervise(os.Stdin, os.Stdout))
	}
	if os.Args[0] == source.InterpreterName {
		os.Exit(source.Interpret(os.Args[1:], os.Stdin, os.Stdout))
	}
	if os.Getenv("GOGC") == "" {
		limitGarbage()
	}
	serveLocalPower(context.Background())
	klog.SetSlogLogger(slog.New(slog.DiscardHandler))       // Kubernetes' clients return what goes wrong, and log it beside
	log.SetOutput(io.Discard)                               // so does Helm
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // a reader that is gone is an error of the write, and ends no run
	errOut := view.NewConsole(os.Stderr)
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	if !signal.Ignored(syscall.SIGHUP) { // nohup ignores it.
		signal.Notify(signals, syscall.SIGHUP)
	}
	ctx := cancelOnSignal(context.Background(), signals, errOut, os.Exit)
	os.Exit(cli.Execute(ctx, os.Args[1:], cli.Streams{In: os.Stdin, Out: os.Stdout, Err: errOut}))
}
