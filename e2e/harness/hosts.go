package harness

import (
	"context"
	"log/slog"
	"strings"
	"testing"

	"clusterctl/provision/event"
	"clusterctl/provision/host"
	"clusterctl/provision/host/sshhost"
	"clusterctl/provision/local"
	"clusterctl/provision/spec"
)

// Host gives a host to run commands on. Connections are kept until the end, or until a host is
// asked for that came later.
func (c *Cluster) Host(name string) host.Host {
	c.opening.Lock()
	defer c.opening.Unlock()
	if c.Hosts != nil {
		if h, err := c.Hosts.Get(name); err == nil {
			return h
		}
		_ = c.Hosts.Close()
	}
	inv, _, err := c.State().Inventory()
	if err != nil {
		panic(err) // the state directory cannot be read: nothing can continue
	}
	password := func(string) (string, error) { return SudoPassword, nil }
	c.Hosts = host.NewPool(inv, sshhost.NewFleet(sshhost.Options{SudoPassword: password}).Open)
	h, err := c.Hosts.Get(name)
	if err != nil {
		panic(err) // a name that the test has wrong
	}
	return h
}

// TryShell runs a shell script on a host as root.
func (c *Cluster) TryShell(ctx context.Context, name, script string) (string, error) {
	res, err := c.Host(name).Run(ctx, host.Cmd{Args: []string{"sh", "-c", script}, Root: true})
	return strings.TrimSpace(string(res.Stdout)), err
}

// Shell is try for a script that must go well.
func (c *Cluster) Shell(t *testing.T, name, script string) string {
	t.Helper()
	out, err := c.TryShell(t.Context(), name, script)
	if err != nil {
		t.Fatalf("%s: %v\n%s", name, err, out)
	}
	return out
}

// ShellInput is sh with text on standard input: for what must not be in a process's arguments.
func (c *Cluster) ShellInput(t *testing.T, name, script, stdin string) string {
	t.Helper()
	res, err := c.Host(name).Run(t.Context(), host.Cmd{Args: []string{"sh", "-c", script}, Root: true, Stdin: strings.NewReader(stdin)})
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return strings.TrimSpace(string(res.Stdout))
}

// PowerOff cuts a host's power, as the machine it runs on would lose it.
func (c *Cluster) PowerOff(t *testing.T, name string) {
	t.Helper()
	s, err := spec.Load(c.Spec)
	if err != nil {
		t.Fatal(err)
	}
	p := local.New(local.Options{StateDir: c.StateDir(), CacheDir: Paths.Cache, Runc: Paths.runc, Log: slog.New(slog.NewTextHandler(t.Output(), nil))})
	if err := p.Stop(t.Context(), s, name); err != nil {
		t.Fatal(err)
	}
}

// DestroyHost deletes a host as a broken machine is gone: nobody was asked before.
func (c *Cluster) DestroyHost(t *testing.T, name string) {
	t.Helper()
	s, err := spec.Load(c.Spec)
	if err != nil {
		t.Fatal(err)
	}
	p := local.New(local.Options{StateDir: c.StateDir(), CacheDir: Paths.Cache, Runc: Paths.runc, Log: slog.New(slog.NewTextHandler(t.Output(), nil))})
	if err := p.Discard(t.Context(), s, name, event.Discard); err != nil {
		t.Fatal(err)
	}
	c.disconnect() // the connections lead to a machine that is gone
}

// disconnect closes the SSH connections. Host opens new ones.
func (c *Cluster) disconnect() {
	c.opening.Lock()
	defer c.opening.Unlock()
	if c.Hosts != nil {
		_ = c.Hosts.Close()
		c.Hosts = nil
	}
}
