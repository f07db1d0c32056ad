// Command clusterctl-autoscaler is Karpenter with a provider that starts and stops hosts that clusterctl has installed.
// With --start or --stop, it changes the power state of one machine and exits.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"clusterctl/components/autoscaler/build/1/power"
	"clusterctl/components/autoscaler/build/1/scaling"
)

var version = "devel"

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		if errors.Is(err, power.ErrLogin) {
			os.Exit(scaling.ExitLoginRejected)
		}
		os.Exit(1)
	}
}

func run(ctx context.Context) error {
	flags := flag.NewFlagSet(scaling.Name, flag.ExitOnError)
	showVersion := flags.Bool("version", false, "print the version")
	configPath := flags.String("config", scaling.ConfigPath, "configuration file")
	kubeconfig := flags.String("kubeconfig", "", "kubeconfig file")
	start := flags.String("start", "", "start this machine, and wait until it is on")
	stop := flags.String("stop", "", "stop this machine without a drain, and wait until it is off")
	if err := flags.Parse(os.Args[1:]); err != nil {
		return err
	}
	if *showVersion {
		fmt.Println(scaling.Name, version)
		return nil
	}
	var config scaling.Config
	text, err := os.ReadFile(*configPath)
	if err == nil {
		err = json.Unmarshal(text, &config)
	}
	if err != nil {
		return fmt.Errorf("cannot read the configuration: %w", err)
	}
	machines, err := power.New(ctx, config)
	if session, ok := machines.(io.Closer); ok {
		defer func() { _ = session.Close() }()
	}
	switch {
	case err != nil:
		return err
	case *start != "":
		_ = reserve(ctx, *start) // A host must also start while the API is down.
		return setPower(ctx, config, machines, *start, power.On)
	case *stop != "":
		return setPower(ctx, config, machines, *stop, power.Off)
	}
	return serve(ctx, config, machines, *kubeconfig)
}

// reserve puts a standby host into maintenance, so that it gets no workloads.
func reserve(ctx context.Context, name string) error {
	rest, err := clientcmd.BuildConfigFromFlags("", scaling.KubeconfigPath)
	if err != nil {
		return err
	}
	rest.Timeout = 3 * time.Second
	live, err := client.New(rest, client.Options{})
	if err != nil {
		return err
	}
	return (&fleet{live: live}).edit(ctx, name, func(h *scaling.Host) error {
		if h.Phase != scaling.Standby {
			return errChanged
		}
		h.Phase = scaling.Maintenance
		return nil
	})
}

func machineNamed(config scaling.Config, name string) (scaling.Machine, error) {
	i := slices.IndexFunc(config.Machines, func(m scaling.Machine) bool { return m.Name == name })
	if i < 0 {
		return scaling.Machine{}, fmt.Errorf("the autoscaler has no machine %s", name)
	}
	return config.Machines[i], nil
}

// setPower repeats its request, because a machine that is still shutting down ignores a start. Only the first request
// has to succeed: a BMC may refuse to start a machine that is already booting.
func setPower(ctx context.Context, config scaling.Config, machines power.Switch, name string, want power.State) error {
	m, err := machineNamed(config, name)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, m.StartTimeout)
	defer cancel()
	if _, err := power.Request(ctx, machines, m, want); err != nil {
		return err
	}
	requested := time.Now()
	err = wait.PollUntilContextCancel(ctx, time.Second, true, func(ctx context.Context) (bool, error) {
		if want == power.On && time.Since(requested) > repeatStart {
			requested = time.Now()
			_, _ = power.Request(ctx, machines, m, want)
		}
		state, err := machines.State(ctx, m)
		return state == want, err
	})
	if wait.Interrupted(err) {
		return fmt.Errorf("the machine is not %s after %s", want, m.StartTimeout)
	}
	return err
}
