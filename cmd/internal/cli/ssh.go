package cli

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"clusterctl/cmd/internal/view"
	"clusterctl/provision/host"
	"clusterctl/provision/host/sshhost"
	"clusterctl/provision/inventory"

	"github.com/spf13/cobra"
)

func newSSHCommand(o *clusterOptions) *cobra.Command {
	var root bool
	cmd := &cobra.Command{
		Use:   "ssh SPEC HOST [-- COMMAND...]",
		Short: "Run a command on a host, or open a shell there",
		Long: "Runs COMMAND on the host, forwards stdin and returns the command's exit code. A single argument is\n" +
			"interpreted by the remote shell. Without a command, opens an interactive session with the local ssh\n" +
			"client.",
		Example: "  clusterctl ssh cluster.yaml cp-1\n  clusterctl ssh cluster.yaml cp-1 --root -- journalctl -u kubelet -n 50\n" +
			"  clusterctl ssh cluster.yaml cp-1 -- tar -x -C /srv <site.tar",
		Args: cobra.MinimumNArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			if root && len(args) == 2 {
				return usagef("--root needs a command")
			}
			return o.on(args[0], func(s *session) error {
				inv, err := s.Provider.Inventory(cmd.Context(), s.Spec)
				if err != nil {
					return err
				}
				h, ok := inv.Get(args[1])
				if !ok {
					return usagef("host %q not found in %s; available hosts: %s", args[1], args[0], strings.Join(inv.Names(), ", "))
				}
				if len(args) == 2 {
					return shell(s, h)
				}
				return runOn(cmd, s, h, args[2:], root)
			})
		},
	}
	cmd.Flags().BoolVar(&root, "root", false, "run the command as root, using sudo if necessary")
	return cmd
}

func runOn(cmd *cobra.Command, s *session, h inventory.Host, args []string, root bool) error {
	handle := s.Login(h)
	defer handle.Close()
	if len(args) == 1 {
		args = []string{"sh", "-c", args[0]} // as ssh does
	}
	res, err := handle.Run(cmd.Context(), host.Cmd{Args: args, Stdin: s.streams.In, Stdout: s.streams.Out, Root: root})
	if _, werr := s.streams.Err.Write(res.Stderr); err == nil {
		err = werr
	}
	if exit, ok := errors.AsType[*host.ExitError](err); ok {
		return &commandError{fmt.Errorf("%s: exit code %d", h.Name, exit.Code), exit.Code} // the rest was shown
	}
	return err
}

// commandError is a command's own failure: its exit code becomes ours.
type commandError struct {
	error
	code int
}

func (e *commandError) Unwrap() error { return e.error }

// ExitCode is the command's exit code.
func (e *commandError) ExitCode() int { return e.code }

// shell hands the terminal to ssh; host keys are checked as for other commands.
func shell(s *session, h inventory.Host) error {
	dir, err := os.MkdirTemp("", "clusterctl-ssh-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	options := s.ssh()
	options.SharedKeys = sharedHostKeys(s.Spec, s.State)
	login, err := options.WithSharedKeys(h.Login(), dir)
	if err != nil {
		return err
	}
	c := exec.Command("ssh", sshhost.OpenSSH(login)...)
	c.Stdin, c.Stdout, c.Stderr = os.Stdin, view.Unfiltered(s.streams.Out), s.streams.Err
	if err := c.Run(); err != nil {
		err = fmt.Errorf("ssh %s: %w", h.Name, err)
		if exit, ok := errors.AsType[*exec.ExitError](err); ok {
			return &commandError{err, exit.ExitCode()}
		}
		return err
	}
	return nil
}
