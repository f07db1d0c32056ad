package cli

import (
	"context"
	"errors"
	"net"
	"os/exec"
	"strings"
	"testing"
)

// stubborn connects to $1 and, like a client that tries again, does not end by itself.
const stubborn = `exec 3<>"/dev/tcp/${1%:*}/${1#*:}"; read -r answer <&3; echo "$answer"; [ -n "$answer" ] || exec sleep 86400`

func client(ctx context.Context, address string) *exec.Cmd {
	return exec.CommandContext(ctx, "bash", "-c", stubborn, "client", address)
}

func TestProgramWithoutAWayToTheClusterEndsWithTheReason(t *testing.T) {
	reason := errors.New("no API server is reachable: cp-1: connection refused")
	err := throughTunnel(t.Context(), func(context.Context) (net.Conn, error) { return nil, reason }, client)
	if lost, ok := errors.AsType[*tunnelError](err); !ok || !errors.Is(lost, reason) {
		t.Errorf("error %v, want %v", err, reason)
	}
	if err = kubectlError(err, "dev.yaml"); !strings.HasSuffix(err.Error(), "connection refused; check the cluster's health: clusterctl status dev.yaml") {
		t.Errorf("error %v", err)
	}
}

func TestTunnelCarriesWhatTheClusterAnswers(t *testing.T) {
	var out strings.Builder
	err := throughTunnel(t.Context(), func(context.Context) (net.Conn, error) {
		near, far := net.Pipe()
		go func() {
			_, _ = far.Write([]byte("ready\n"))
			_ = far.Close()
		}()
		return near, nil
	}, func(ctx context.Context, address string) *exec.Cmd {
		c := client(ctx, address)
		c.Stdout = &out
		return c
	})
	if err != nil || out.String() != "ready\n" {
		t.Errorf("output %q, error %v", out.String(), err)
	}
}
