package power

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"clusterctl/components/autoscaler/build/1/scaling"
)

// commands runs the power commands of the spec.
type commands struct{}

// State treats a machine as on while its kernel accepts or refuses connections to the kubelet's port.
func (commands) State(ctx context.Context, m scaling.Machine) (State, error) {
	conn, err := (&net.Dialer{Timeout: 2 * time.Second}).DialContext(ctx, "tcp", m.Kubelet.String())
	if err == nil {
		return On, conn.Close()
	}
	if errors.Is(err, syscall.ECONNREFUSED) {
		return On, nil
	}
	return Off, ctx.Err()
}

func (commands) Start(ctx context.Context, m scaling.Machine) error { return run(ctx, m, m.Start) }

func (commands) Stop(ctx context.Context, m scaling.Machine) error { return run(ctx, m, m.Stop) }

func (commands) CanStart(_ context.Context, m scaling.Machine) error {
	if len(m.Start) == 0 {
		return errors.New("it has no start command")
	}
	if _, err := exec.LookPath(m.Start[0]); err != nil {
		program, _, _ := strings.Cut(m.Start[0], " ") // The rest may be a password.
		return fmt.Errorf("the program of power.start (%s) is not installed on the control plane", program)
	}
	return nil
}

func run(ctx context.Context, m scaling.Machine, argv []string) error {
	if len(argv) == 0 {
		return nil
	}
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Env, cmd.WaitDelay = append(cmd.Environ(), "CLUSTERCTL_NODE="+m.Name), time.Second
	output, err := cmd.CombinedOutput()
	if err != nil && len(output) > 0 {
		err = fmt.Errorf("%w: %s", err, oneLine(output))
	}
	if err != nil {
		return fmt.Errorf("%s: %w", argv[0], err)
	}
	return nil
}
