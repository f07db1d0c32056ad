package sandbox

import (
	"bytes"
	"context"
	"strings"
	"testing"

	"clusterctl/e2e/hosttest"
	"clusterctl/provision/host"
)

// bareScript hides this machine's configuration. On Debian, awk is a link into /etc.
const bareScript = `for d in /usr/lib/modprobe.d /usr/lib/sysctl.d /usr/lib/systemd; do [ ! -d $d ] || mount -t tmpfs tmpfs $d; done
mkdir -p /sys/fs/cgroup /usr/libexec /usr/local/bin /usr/local/sbin
ln -s /usr/bin/mawk /usr/local/sbin/awk`

// Bare returns a host without systemd, SSH or faults, which runs shell scripts. A content that starts with -> makes a link.
// Files in /bin replace the programs of that name.
func Bare(t *testing.T, name string, files map[string]string) *hosttest.Fake {
	t.Helper()
	m, h := &Machine{t: t}, hosttest.NewFake(name)
	m.createNamespaces()
	if out, err := m.command("sh", "-ec", bareScript).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for path, text := range files {
		if program, ok := strings.CutPrefix(path, "/bin/"); ok {
			path = shimDir + "/" + program
		}
		if target, ok := strings.CutPrefix(text, "->"); ok {
			m.put(path, Link(target))
		} else {
			m.put(path, File{0o755, text})
		}
	}
	h.Handle(func(_ context.Context, c host.Cmd) (host.Result, error) {
		cmd, out := m.command(c.Args...), new(bytes.Buffer)
		if cmd.Stdin, cmd.Stdout, cmd.Stderr = c.Stdin, out, t.Output(); c.Stdout != nil {
			cmd.Stdout = c.Stdout
		}
		err := cmd.Run()
		return host.Result{Stdout: out.Bytes()}, err
	}, "sh")
	return h
}
