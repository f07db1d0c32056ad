package sim

import (
	"bufio"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"clusterctl/provision/host/hosttest"
)

// scripts are the program's own scripts that hosts play, by the name that each is called with.
var scripts = map[string]func(*Cluster, int, hosttest.Session) int{
	"clusterctl-lock":  (*Cluster).lock,
	"clusterctl-owner": (*Cluster).owner,
	"apply":            (*Cluster).apply,
	"remove":           (*Cluster).remove,
	"contents":         (*Cluster).contents,
	"probe":            (*Cluster).probe,
	"starts":           (*Cluster).probe,
	"versions":         (*Cluster).probe,
	"authorities":      (*Cluster).emptyList,
	"read":             (*Cluster).emptyList,
	"read-files":       (*Cluster).emptyList,
	"list-jobs":        (*Cluster).emptyList,
	"arguments":        (*Cluster).emptyList,
	"backups":          (*Cluster).emptyList,
	"certificates":     (*Cluster).emptyList,
}

// script finds the name with which a script is called, as sshhost quotes arguments.
var script = regexp.MustCompile(`\\0047 \\0047(` + strings.Join(slices.Sorted(maps.Keys(scripts)), "|") + `)\\0047`)

// lines are those of a command's own input: the first one only shows that nobody read it before.
func lines(s hosttest.Session) *bufio.Scanner {
	in := bufio.NewScanner(s.Stdin)
	in.Scan()
	return in
}

// exec plays a script. Any other command fails.
func (c *Cluster) exec(i int, s hosttest.Session) int {
	s.Begin()
	whole := strings.ReplaceAll(s.Command, "' '", "") // it travels in words of a limited length
	if m := script.FindAllStringSubmatch(whole, -1); m != nil {
		return scripts[m[len(m)-1][1]](c, i, s)
	}
	fmt.Fprintln(s.Stderr, "the simulated host does not know this command")
	return 127
}

// emptyList plays a script that lists things of which a simulated host has none, such as backups.
func (*Cluster) emptyList(_ int, s hosttest.Session) int {
	if _, err := io.Copy(io.Discard, s.Stdin); err != nil {
		return 1
	}
	return 0
}

// probe prints all facts of a host. They include what the scripts "starts" and "versions" print.
func (c *Cluster) probe(i int, s hosttest.Session) int {
	if _, err := io.Copy(io.Discard, s.Stdin); err != nil {
		return 1
	}
	if _, err := io.WriteString(s.Stdout, now(c.answer(i))); err != nil {
		return 1
	}
	return 0
}

func (c *Cluster) answer(i int) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.answers[i]
}

// holder is who holds a lock, whoever that is.
const holder = `{"user":"jo","machine":"desk","pid":7,"command":"up dev.yaml"}`

// owner tells who holds the host's lock.
func (c *Cluster) owner(i int, s hosttest.Session) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.locked[i] {
		fmt.Fprintf(s.Stdout, "411\n%s\n", holder)
	}
	return 0
}

// lock holds the host's lock for as long as lines come in, as phases/lock/lock.sh does.
func (c *Cluster) lock(i int, s hosttest.Session) int {
	c.mu.Lock()
	taken := c.locked[i]
	c.locked[i] = true
	c.mu.Unlock()
	if taken {
		fmt.Fprintln(s.Stdout, holder)
		return 75
	}
	defer func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.locked[i] = false
	}()
	fmt.Fprintln(s.Stdout, "locked")
	for in := lines(s); in.Scan() && in.Text() != ""; {
		fmt.Fprintln(s.Stdout, in.Text())
	}
	return 0
}

// apply does operations. Only kernel settings are remembered: they are what tests change.
func (c *Cluster) apply(i int, s hosttest.Session) int {
	c.mu.Lock()
	fault := c.fault
	c.mu.Unlock()
	if fault != nil {
		fault()
		fmt.Fprintln(s.Stderr, "read-only file system")
		return 1
	}
	n := 0
	for in := lines(s); in.Scan(); {
		n++
		if f := strings.Split(in.Text(), "\t"); f[0] == "sysctl" {
			c.SetSysctl(i, f[1], f[2])
		}
		c.mu.Lock()
		c.done = append(c.done, in.Text())
		c.mu.Unlock()
		fmt.Fprintf(s.Stdout, "ok\t%d\n", n)
	}
	return 0
}

// Break has every operation on hosts fail from now on, and calls fault before.
func (c *Cluster) Break(fault func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.fault = fault
}

// Busy has something stay on host i when the cluster is taken off it.
func (c *Cluster) Busy(i int, what string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.busy = map[int]string{i: what}
}

// remove takes the cluster off a host, which is clean then, unless something is busy.
func (c *Cluster) remove(i int, s hosttest.Session) int {
	if _, err := io.Copy(io.Discard, s.Stdin); err != nil {
		return 1
	}
	c.mu.Lock()
	busy := c.busy[i]
	if busy == "" {
		c.done = append(c.done, fmt.Sprintf("removed from host %d", i))
	}
	c.mu.Unlock()
	if busy != "" {
		fmt.Fprintf(s.Stdout, "left\t%s\n", busy)
	}
	fmt.Fprintln(s.Stdout, "clean")
	return 0
}

// SetSysctl changes a kernel setting that the cluster wants of host i.
func (c *Cluster) SetSysctl(i int, name, value string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	file := "/proc/sys/" + strings.ReplaceAll(name, ".", "/")
	line := regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(file) + `:.*$`)
	c.answers[i] = line.ReplaceAllString(c.answers[i], file+":"+value)
}

// SetProcessor changes what host i says of its processor, as uname -m does.
func (c *Cluster) SetProcessor(i int, name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.answers[i] = regexp.MustCompile(`(?m)^(@\tarch\n).*$`).ReplaceAllString(c.answers[i], "${1}"+name)
}

// Isolate cuts the cluster's DNS off from name servers.
func (c *Cluster) Isolate() { c.back.isolated.Store(true) }

// Fill has etcd run out of space.
func (c *Cluster) Fill() { c.back.full.Store(true) }

// Guard gives the cluster a network policy.
func (c *Cluster) Guard() { c.back.api.guarded.Store(true) }

// AddServer has one more API server serve the cluster, at an address that no host has.
func (c *Cluster) AddServer(address string) {
	c.back.api.objects = append(c.back.api.objects, &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "metadata": map[string]any{"namespace": "default", "name": "kubernetes"},
		"addressType": "IPv4", "endpoints": []any{map[string]any{"addresses": []any{address}}},
	}})
}

// Done returns the operations that were done on all hosts, in order.
func (c *Cluster) Done() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return append([]string(nil), c.done...)
}

// Stop ends the server of host i, as a host that lost its power.
func (c *Cluster) Stop(i int) { c.servers[i].Close() }
