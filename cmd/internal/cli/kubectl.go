package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os/exec"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"clusterctl/cmd/internal/view"
	"clusterctl/phases/pipeline/kubeconfig"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/workflows/etcdsnapshot"
	"clusterctl/pki"
	"clusterctl/provision/remedy"
)

func newKubectlCommand(o *clusterOptions) *cobra.Command {
	var source etcdsnapshot.Source
	cmd := &cobra.Command{
		Use:   "kubectl SPEC [-- ARGUMENTS...]",
		Short: "Run the bundled kubectl as cluster administrator",
		Long: "Runs the kubectl that matches the cluster's version with the admin kubeconfig. Connections are\n" +
			"tunneled over SSH through a control-plane host, so the API does not need to be directly reachable.\n\n" +
			"With --from, kubectl reads a backup instead, with its Secrets decrypted. The backup is served by an\n" +
			"isolated, read-only API server on this machine, so the cluster can be down. This requires Linux.",
		Example: "  clusterctl kubectl cluster.yaml -- get nodes -o wide\n" +
			"  clusterctl kubectl cluster.yaml -- apply -f app.yaml\n" +
			"  clusterctl kubectl cluster.yaml --from latest -- get deployments --all-namespaces",
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return o.on(args[0], func(s *session) error {
				if cmd.Flags().Changed("from") || source.Database {
					return s.kubectlOnBackup(cmd.Context(), source, args[1:])
				}
				return s.kubectl(cmd.Context(), args[1:])
			})
		},
	}
	addBackupFlags(cmd, &source)
	o.addBundleDirFlag(cmd)
	o.addSkipCheckFlag(cmd)
	return cmd
}

func (s *session) kubectl(ctx context.Context, args []string) error {
	kubectl, err := s.kubectlPath()
	if err != nil {
		return err
	}
	admin, err := kubeconfig.Admin(ctx, s.Session)
	if err != nil {
		return err
	}
	r, err := s.reach(ctx)
	if err != nil {
		return err
	}
	defer r.Close()
	if r.Model().Reversible() { // kubeadm's API servers have no certificate for the loopback address.
		args = append([]string{"--tls-server-name=" + pki.ServerName}, args...)
	}
	err = throughTunnel(ctx, r.Env.DialAPI, func(ctx context.Context, address string) *exec.Cmd {
		return s.kubectlCommand(ctx, kubectl, admin, address, args)
	})
	return kubectlError(err, s.Spec.Path)
}

func (s *session) kubectlCommand(ctx context.Context, kubectl, kubeconfig, address string, args []string) *exec.Cmd {
	c := exec.CommandContext(ctx, kubectl, append([]string{"--server=https://" + address}, args...)...)
	c.Args[0] = "kubectl"
	c.Env = append(c.Environ(), "KUBECONFIG="+kubeconfig)
	c.Stdin, c.Stdout, c.Stderr = s.streams.In, view.Unfiltered(s.streams.Out), s.streams.Err
	return c
}

// reach returns the connections for a program that is run against the API. The caller must close the run.
func (s *session) reach(ctx context.Context) (*run.Run, error) {
	inv, err := s.Inventory(ctx)
	if err != nil {
		return nil, err
	}
	return run.Open(ctx, s.Session, run.Intent{}, inv)
}

// kubectlError is why kubectl ended, with its exit code where it has one.
func kubectlError(err error, spec string) error {
	if lost, ok := errors.AsType[*tunnelError](err); ok {
		return remedy.With(fmt.Errorf("kubectl cannot reach the API server through the SSH tunnel: %w", lost), remedy.Do("check the cluster's health").Run("clusterctl", "status", spec))
	}
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return &commandError{fmt.Errorf("kubectl: %w", exit), exit.ExitCode()}
	}
	return err
}

// tunnelError is why a program did not reach the cluster.
type tunnelError struct{ cause error }

func (e *tunnelError) Error() string { return e.cause.Error() }
func (e *tunnelError) Unwrap() error { return e.cause }

// tunnelPatience is how long a program may take to end by itself once its connections are refused.
const tunnelPatience = 3 * time.Second

// dialer connects to the cluster's API.
type dialer = func(context.Context) (net.Conn, error)

// throughTunnel runs a program that reaches the cluster at an address on this machine's loopback. The first
// connection that cannot be carried on ends the program, and is the error: the program itself would try again for
// long, and could not tell why.
func throughTunnel(ctx context.Context, dial dialer, program func(ctx context.Context, address string) *exec.Cmd) error {
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return fmt.Errorf("cannot open a local port for the tunnel to the Kubernetes API: %w", err)
	}
	defer l.Close()
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	t := &tunnel{listener: l, dial: dial, end: end, lost: make(chan error, 1)}
	go t.serve(ctx)
	c := program(ctx, l.Addr().String())
	c.Cancel = func() error { return c.Process.Signal(syscall.SIGTERM) }
	c.WaitDelay = tunnelPatience
	if err = c.Run(); err == nil {
		return nil
	}
	select {
	case why := <-t.lost:
		return &tunnelError{why}
	default:
		return err
	}
}

// tunnel carries connections to the cluster's API.
type tunnel struct {
	listener net.Listener
	dial     dialer
	end      context.CancelCauseFunc // ends the program
	lost     chan error              // why there is no way to the cluster, once
}

func (t *tunnel) serve(ctx context.Context) {
	for {
		near, err := t.listener.Accept()
		if err != nil {
			return // closed
		}
		go t.carry(ctx, near)
	}
}

// carry copies both ways until one side ends.
func (t *tunnel) carry(ctx context.Context, near net.Conn) {
	defer near.Close()
	far, err := t.dial(ctx)
	if err != nil {
		t.fail(err)
		return
	}
	defer far.Close()
	var g errgroup.Group
	for _, pair := range [][2]net.Conn{{near, far}, {far, near}} {
		g.Go(func() error {
			_, err := io.Copy(pair[0], pair[1])
			pair[0].Close()
			return err
		})
	}
	_ = g.Wait() // the end of a connection
}

// fail has further connections refused, which programs understand, and ends one that continues all the same.
func (t *tunnel) fail(err error) {
	select {
	case t.lost <- err:
		_ = t.listener.Close() // nobody is to wait for an answer
		time.AfterFunc(tunnelPatience, func() { t.end(err) })
	default: // told already
	}
}
