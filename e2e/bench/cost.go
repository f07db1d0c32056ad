package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"k8s.io/client-go/kubernetes"

	"clusterctl/e2e/load"
)

// Suffixes of the quantities that accompany a duration.
const cpuTime, failed, retried, requests = ": CPU time", ": failed", ": retried", ": requests"

// machineCPU returns the CPU seconds of all processes since the boot, which include those of local hosts.
func machineCPU() (float64, error) {
	text, err := os.ReadFile("/proc/stat")
	if err != nil {
		return 0, err
	}
	var user, nice, system, idle, wait, irq, soft float64
	_, err = fmt.Sscanf(string(text), "cpu %f %f %f %f %f %f %f", &user, &nice, &system, &idle, &wait, &irq, &soft)
	return (user + nice + system + irq + soft) / 100, err
}

// cost records the duration of some work and the machine's CPU time. If api is not nil, a client uses it meanwhile.
func (s samples) cost(ctx context.Context, quantity string, api kubernetes.Interface, work func(context.Context) error) error {
	if api != nil {
		client, err := load.Start(ctx, api, 200*time.Millisecond, time.Second)
		if err != nil {
			return err
		}
		defer func() {
			seen := client.End()
			s.add(quantity+failed, float64(seen.Failures))
			s.add(quantity+retried, float64(seen.Retried))
			s.add(quantity+requests, float64(seen.Requests))
			fmt.Fprintln(os.Stderr, "   ", seen)
		}()
	}
	began := time.Now()
	before, err := machineCPU()
	if err == nil {
		err = work(ctx)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", quantity, err)
	}
	after, err := machineCPU()
	s.add(quantity, time.Since(began).Seconds())
	s.add(quantity+cpuTime, after-before)
	fmt.Fprintf(os.Stderr, "  %s: %.0f s, %.1f CPU seconds\n", quantity, time.Since(began).Seconds(), after-before)
	return err
}

// command returns a run of the binary as work.
func (b *bench) command(args ...string) func(context.Context) error {
	return func(ctx context.Context) error {
		_, err := b.clusterctl(ctx, append(args, "--yes")...)
		return err
	}
}
