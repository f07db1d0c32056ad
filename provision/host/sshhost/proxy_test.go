package sshhost_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"clusterctl/e2e/hosttest"
	"clusterctl/provision/host/sshhost"
	"clusterctl/provision/inventory"
)

func proxied(t *testing.T, command ...string) inventory.Host {
	inv := hosttest.NewServer(t, hosttest.ServerOptions{}).Inventory("h1")
	inv.SSH.KeyPath, inv.SSH.Proxy = keyFile(t, ""), inventory.NewProxy(command, t.TempDir())
	return inv
}

func TestProxyCommandCarriesTheConnectionAndIsStopped(t *testing.T) {
	t.Parallel()
	inv := proxied(t, "bash", "-c", `echo $$ >%n.pid; exec 3<>/dev/tcp/%h/%p; cat <&3 & cat >&3; wait`)
	h := open(t, inv, sshhost.Options{})
	if err := hello(t, h); err != nil {
		t.Fatal(err)
	}
	text, _ := os.ReadFile(filepath.Join(inv.SSH.Proxy.Dir, "h1.pid"))
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil {
		t.Fatal(err)
	}
	if err := h.Close(); err != nil || syscall.Kill(pid, 0) == nil {
		t.Errorf("the command outlives its connection (error %v)", err)
	}
	inv.SSH.Insecure, inv.SSH.KnownHostsPath = false, os.DevNull
	_ = wantUnreachable(t, hello(t, open(t, inv, sshhost.Options{})), "accept the key by connecting once through the proxy command: clusterctl ssh SPEC HOST")
}

func TestProxyCommandThatHangsCountsAsADrop(t *testing.T) {
	t.Parallel()
	inv := proxied(t, "bash", "-c", `exec 3<>/dev/tcp/%h/%p; cat <&3 & echo $! >%n.pid; cat >&3; kill -KILL $!`)
	fleet := sshhost.NewFleet(sshhost.Options{Home: t.TempDir(), KeepAlive: 100 * time.Millisecond, LinkTimeout: 2 * time.Second})
	h, began := fleet.Open(inv), time.Now()
	t.Cleanup(func() { _ = h.Close() })
	if err := hello(t, h); err != nil {
		t.Fatal(err)
	}
	text, _ := os.ReadFile(filepath.Join(inv.SSH.Proxy.Dir, "h1.pid"))
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err == nil {
		err = syscall.Kill(pid, syscall.SIGSTOP)
	}
	if err != nil {
		t.Fatal(err)
	}
	_ = hello(t, h) // It ends when the connection is given up.
	if !fleet.LastDrop().After(began) {
		t.Error("a silent tunnel is no drop")
	}
}

func TestProxyCommandFailuresAreExplained(t *testing.T) {
	t.Parallel()
	options := sshhost.Options{ConnectTimeout: time.Second}
	const advice = "check that the proxy command works on this machine without a prompt, and that the host is up"
	_ = wantUnreachable(t, hello(t, open(t, proxied(t, "sh", "-c", "echo session expired >&2; exit 7"), options)), "exit status 7: session expired", advice)
	_ = wantUnreachable(t, hello(t, open(t, proxied(t, "sh", "-c", "echo enter a code >&2; sleep 60"), options)), "did not respond and was stopped: enter a code", advice)
	_ = wantUnreachable(t, hello(t, open(t, proxied(t, "./missing"), options)), "cannot start the proxy command", advice)
	var notice string
	options.Notice = func(_, text string) { notice = text }
	_ = wantUnreachable(t, hello(t, open(t, proxied(t, "echo", "TargetNotConnected"), options)), "exit status 0: TargetNotConnected")
	if !strings.Contains(notice, "TargetNotConnected") {
		t.Errorf("the notice of the first attempt is %q", notice)
	}
	for _, user := range []string{"$(id)", "a;b", "a'b", "-oOption"} {
		inv := proxied(t, "sh", "-c", "echo %r")
		inv.SSH.User = user
		_ = wantUnreachable(t, hello(t, open(t, inv, options)), "has special characters")
	}
}

func TestProxyCommandIsNeitherStoredNorReadFromTheState(t *testing.T) {
	text, err := json.Marshal(proxied(t, "echo", "canary"))
	if err != nil || strings.Contains(string(text), "canary") {
		t.Fatalf("%v: %s", err, text)
	}
	var stored inventory.Host
	if err := json.Unmarshal([]byte(strings.Replace(string(text), `"id"`, `"Command":["true"],"id"`, 1)), &stored); err != nil {
		t.Fatal(err)
	}
	_ = wantUnreachable(t, hello(t, open(t, stored, sshhost.Options{})), "no host in the spec has this host's proxy command")
}
