// Command metrics-server runs upstream's command. Upstream's main package does not compile with the libraries of
// Kubernetes 1.38, which the other components use.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"k8s.io/component-base/logs"
	"sigs.k8s.io/metrics-server/cmd/metrics-server/app"
)

func main() {
	logs.InitLogs()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := app.NewMetricsServerCommand(ctx.Done()).Execute() // The command prints its error.
	stop()
	logs.FlushLogs()
	if err != nil {
		os.Exit(1)
	}
}
