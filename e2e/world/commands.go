package world

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"path"
	"slices"
	"strings"
	"time"

	"clusterctl/provision/host"
)

type exitCode int

func (exitCode) Error() string { return "" }

func exitUnless(holds bool, code exitCode) error {
	if holds {
		return nil
	}
	return code
}

// command is one of clusterctl's scripts, which the world knows by its name.
type command struct {
	shell
	ctx    context.Context
	args   []string // after the name
	in     io.Reader
	out    bytes.Buffer
	stream io.Writer // receives out at the end; it can block
}

func (c *command) printf(format string, values ...any) { fmt.Fprintf(&c.out, format+"\n", values...) }

func (c *command) lines() []string {
	return strings.FieldsFunc(string(must(io.ReadAll(c.in))), func(r rune) bool { return r == '\n' })
}

func (c *command) run() error {
	if c.args[0] == "sh" {
		c.args = c.args[min(3, len(c.args)-1):]
	}
	name := c.args[0]
	c.args = c.args[1:]
	if read := c.readers()[name]; read != nil {
		read()
		return nil
	}
	if do := c.actions()[name]; do != nil {
		return do()
	}
	return c.unknown("the command " + name)
}

func (c *command) readers() map[string]func() {
	nothing := func() {}
	each := func(names []string, format string) {
		for _, name := range names {
			fmt.Fprintf(&c.out, format, c.read(name))
		}
	}
	return map[string]func(){
		"true": nothing, "busy": nothing, "upload-state": c.uploadState, "list-jobs": nothing, "read-files": nothing, "bash": nothing, "check-settings": nothing, "check-file": nothing, "flannel-state": nothing, "route": nothing, "packed-keys": nothing,
		"probe": c.probe, "profile": c.profile, "starts": c.starts, "vitals": c.vitals, "certificates": c.certificates, "backups": c.listBackups, "artifacts": c.listArtifacts,
		"cat":          func() { each(c.args, "%s") },
		"authorities":  func() { each(c.args[:1], "%s") },
		"offsite":      func() { each(c.args, "%s") },
		"read":         func() { each(c.args, "%s\x00") },
		"contents":     func() { each(c.lines(), "%s\x00") },
		"hash":         func() { c.checksums(c.args) },
		"etcd-drill":   c.drill,
		"date":         func() { c.printf("%d", time.Now().Add(-c.OperatorAhead).Unix()) },
		"uname":        func() { c.printf("%s", c.arch) },
		"gateway":      func() { c.printf("%s", c.address) },
		"name-servers": func() { c.printf("nameserver %s", c.address) },
		"journalctl":   func() { c.printf("%s", c.unitNamed(strings.TrimSuffix(c.args[1], ".service")+".service").failure) },
		"clusterctl-owner": func() {
			if held := c.locks[c.args[0]]; held.holds() {
				if slices.Contains(c.args, "pause 1") {
					held.pause = "pause " + c.args[2] + "\n"
				}
				c.printf("1\n%s\n%s", held.who, held.progress)
			}
		},
	}
}

func (c *command) actions() map[string]func() error {
	data := c.memberIn(memberDir)
	return map[string]func() error{
		"apply": c.apply, "clusterctl-lock": c.holdLock, "clusterctl-boot": c.reboot, "listen": c.listen, "relay": c.relay, "sandbox": c.sandbox, "trial": c.trial,
		"test":      func() error { return exitUnless(c.files[c.args[len(c.args)-1]] == nil == (c.args[0] == "!"), 1) },
		"remove":    func() error { return c.change("remove the cluster", c.remove) },
		"stop-etcd": func() error { return c.change("stop etcd", func() error { c.stop(etcd); return nil }) },
		"systemctl": c.systemctl, "authorized-keys": c.editAuthorizedKeys,
		"upload":            c.upload,
		"clusterctl-reboot": c.runUserCommand,
		"grep":              func() error { return exitUnless(strings.Contains(c.read(c.args[2]), c.args[1]), 1) },
		"checksum":          func() error { return exitUnless(c.files[c.args[0]] != nil, 1) },
		"etcd-data":         func() error { return exitUnless(c.running(etcd) != nil && c.running(etcd).member == data, 1) },
		"copy":              func() error { c.out.WriteString(c.read(c.args[0])); return exitUnless(data != nil, 4) },
		"revision": func() error {
			if data != nil {
				c.printf(`{"revision": %d}`, data.db.revision)
			}
			return exitUnless(data != nil, 4)
		},
	}
}

// systemctl stops or restarts a unit, or starts the backup. Only a test's console runs it.
func (c *command) systemctl() error {
	switch name := c.args[1]; c.args[0] {
	case "stop":
		c.stop(name)
	case "try-restart":
		if c.unitNamed(name).wanted {
			c.stop(name)
			c.start(name)
		}
	default:
		c.backUp()
	}
	return exitUnless(c.session.console, 1)
}

func (c *command) checksums(names []string) {
	for _, name := range names {
		if f := c.files[name]; f != nil && f.kind == "f" {
			c.printf("%s  %s", checksum(c.read(name)), name)
		}
	}
}

func (c *command) listArtifacts() {
	for _, dir := range c.args {
		for _, name := range c.below(dir) {
			if c.files[name].kind == "f" {
				c.printf("%d %s", len(c.read(name)), name)
			}
		}
	}
}

func (c *command) listBackups() {
	for _, name := range c.below(c.args[0]) {
		if path.Ext(name) == ".db" {
			c.printf("%s %s\t%d", path.Base(name), strings.TrimSpace(c.read(name+c.args[1])), max(len(c.files[name].text), 1))
		}
	}
}

// drill reports a successful restore test, which does not look at keys. It gets a directory, a file, or a script and the snapshot.
func (c *command) drill() {
	name := "snapshot"
	if c.in != nil {
		must(io.Copy(io.Discard, c.in))
	}
	for _, file := range append(c.below(c.args[0]), c.args[0]) {
		if path.Ext(file) == ".db" {
			name = max(strings.TrimPrefix(name, "snapshot"), file)
		}
	}
	c.printf("%s: revision 1, 1 keys, 1 Secrets, restored in 0 s", name)
}

// converse runs a dialog until it ends, or until the connection is lost.
func (c *command) converse(dialog func()) error {
	done, power := make(chan struct{}), c.power
	go func() {
		defer close(done)
		dialog()
	}()
	c.outside(func() {
		select {
		case <-done:
		case <-c.ctx.Done():
		case <-power.Done():
		case <-c.session.alive.Done():
		}
	})
	if power.Err() != nil {
		return &host.UnreachableError{Host: c.name, Err: errors.New("connection lost")}
	}
	return c.ctx.Err()
}

func (c *command) echo(greeting string) error {
	return c.converse(func() { _, _ = io.Copy(c.stream, io.MultiReader(strings.NewReader(greeting+"\n"), c.in)) })
}

type lock struct {
	session       *Session
	who, progress string
	pause         string // the answer once a pause was requested
}

func (l *lock) holds() bool { return l != nil && l.session.alive.Err() == nil }

// clusterLock is the only lock that permits changes.
const clusterLock = "/run/clusterctl.lock"

func (c *command) holdLock() error {
	name := c.args[0]
	if other := c.locks[name]; other.holds() {
		c.printf("%s", other.who)
		return exitCode(75)
	}
	held := &lock{session: c.session, who: c.args[1]}
	if c.locks == nil {
		c.locks = map[string]*lock{}
	}
	if c.locks[name] = held; name == clusterLock {
		c.session.locks++
		defer func() { c.session.locks-- }()
	}
	err := c.converse(func() {
		lines := bufio.NewScanner(c.in)
		for answer := "locked\n"; ; {
			if _, err := io.WriteString(c.stream, answer); err != nil || !lines.Scan() {
				return
			}
			leave := c.enter()
			held.progress, answer = lines.Text(), cmp.Or(held.pause, "held\n")
			leave()
		}
	})
	if c.locks[name] == held {
		delete(c.locks, name)
	}
	return err
}

const listeningMark = "/run/listening"

func (c *command) listen() error {
	if c.running(etcd) != nil {
		c.printf("Address already in use")
		return nil
	}
	c.write(listeningMark, "")
	defer delete(c.files, listeningMark)
	return c.echo("Listening on " + c.args[0])
}

func (c *command) relay() error {
	conn, err := c.connect(c.args[1], netip.MustParseAddrPort(net.JoinHostPort(c.args[2], c.args[3])))
	if err != nil {
		return fmt.Errorf("connect: %w", err)
	}
	go func() {
		_, _ = io.CopyBuffer(conn, c.in, make([]byte, 2048))
		_ = conn.Close()
	}()
	return c.converse(func() {
		_, _ = io.WriteString(c.stream, "+")
		_, _ = io.CopyBuffer(c.stream, conn, make([]byte, 2048))
	})
}

func (c *command) sandbox() error {
	if c.args[0] == "connect" {
		c.printf(`{"ips": [{"address": "%s/24"}]}`, c.podNet.Next())
	} else {
		c.printf("1 %s\nsearch %s", c.podNet.Next(), c.conditions.WildcardDomain)
	}
	return exitUnless(c.running("containerd.service") != nil && !c.podsFail, 1)
}

// runUserCommand reports the command of "reboot --run" as a change, and succeeds.
func (c *command) runUserCommand() error {
	if c.args[0] != "run" {
		return c.unknown("the reboot function " + c.args[0])
	}
	c.printf("0")
	return c.change("run "+strings.Join(c.lines(), "; "), func() error { return nil })
}

func (c *command) reboot() error {
	id := c.bootID + "/1"
	if c.printf("%s", id); !slices.Contains(c.args, id) {
		return nil
	}
	return c.change("reboot", func() error {
		c.halt()
		c.bootAt = time.Now().Add(cmp.Or(c.Delays.Boot, bootTime))
		return nil
	})
}
