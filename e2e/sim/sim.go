// Package sim puts SSH servers in front of the machines of package world, and writes bundles for them. A test or a
// benchmark then uses the real transport: logins, sessions, uploads and forwarded connections.
package sim

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"golang.org/x/crypto/ssh"

	"clusterctl/e2e/hosttest"
	"clusterctl/e2e/world"
	"clusterctl/provision/inventory"
)

// Arch is the architecture of the machines' bundles.
const Arch = "arm64"

// Cluster is a world whose machines accept every SSH login on 127.0.0.1.
type Cluster struct {
	*world.World
	session *world.Session
	servers map[string]*hosttest.Server
	entries map[string]string

	mu       sync.Mutex
	done     []string
	commands map[string]int
	fault    func()
	silent   string
}

// Machine returns the recorded probe of a fresh host. root is the checkout.
func Machine(root string) (string, error) {
	text, err := os.ReadFile(filepath.Join(root, "phases/model/observe/testdata/debian12-container.probe"))
	return string(text), err
}

// Listen boots a machine for each name. root is the checkout, and scratch an empty directory.
func Listen(ctx context.Context, root, scratch string, names ...string) (*Cluster, error) {
	recorded, err := Machine(root)
	if err != nil {
		return nil, err
	}
	key, err := hosttest.NewKey()
	if err != nil {
		return nil, err
	}
	w := world.New(scratch, recorded)
	c := &Cluster{World: w, session: w.Connect(), servers: map[string]*hosttest.Server{}, entries: map[string]string{}, commands: map[string]int{}}
	c.session.Before = func(host, change string) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.done = append(c.done, host+": "+change)
	}
	for _, name := range names {
		address := w.Add(name)
		machine := c.session.Open(inventory.Host{Address: address})
		server, err := hosttest.Serve(ctx, hosttest.ServerOptions{HostKeys: []ssh.Signer{key}, Dial: machine.Dial, Exec: func(s hosttest.Session) int { return c.exec(machine, s) }})
		if err != nil {
			c.Close()
			return nil, err
		}
		c.servers[name] = server
		c.entries[name] = fmt.Sprintf("{name: %s, address: 127.0.0.1, port: %d, privateAddress: %s}", name, server.Addr().Port, address)
	}
	return c, nil
}

// Hosts returns the YAML list of some machines, for a spec.
func (c *Cluster) Hosts(names ...string) string {
	var entries []string
	for _, name := range names {
		entries = append(entries, c.entries[name])
	}
	return "[" + strings.Join(entries, ", ") + "]"
}

// MostSessions returns the highest number of sessions that one machine has had at a time.
func (c *Cluster) MostSessions() (most int) {
	for _, s := range c.servers {
		most = max(most, s.MostSessions())
	}
	return most
}

// Logins returns the number of connections to all machines.
func (c *Cluster) Logins() (n int) {
	for _, s := range c.servers {
		n += s.Logins()
	}
	return n
}

// Done returns the changes of hosts, etcd members and API objects since Forget, each as "HOST: CHANGE".
func (c *Cluster) Done() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.done)
}

// Runs returns how often the machines have run a script since Forget.
func (c *Cluster) Runs(script string) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.commands[script]
}

// Forget resets Done and Runs.
func (c *Cluster) Forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.done = nil
	clear(c.commands)
}

// Break makes every later change of a host call fault, and then fail.
func (c *Cluster) Break(fault func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.fault = fault
}

// Silence makes a script succeed without any output or effect.
func (c *Cluster) Silence(script string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.silent = script
}

// SetSysctl changes a kernel setting of a machine.
func (c *Cluster) SetSysctl(name, key, value string) {
	c.Write(name, "/proc/sys/"+strings.ReplaceAll(key, ".", "/"), value, 0)
}

// Stop ends the SSH server of a machine, which keeps running.
func (c *Cluster) Stop(name string) { c.servers[name].Close() }

// Close ends all SSH servers.
func (c *Cluster) Close() {
	c.session.Cut()
	var all sync.WaitGroup
	for _, s := range c.servers {
		all.Go(s.Close)
	}
	all.Wait()
}
