package cli

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/pem"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/e2e/hosttest"
	"clusterctl/e2e/testenv"
	workflow "clusterctl/phases/pipeline/session"
	"clusterctl/provision/host/sshhost"
	"clusterctl/provision/inventory"

	"github.com/spf13/cobra"
	"golang.org/x/crypto/ssh"
)

// TestShellThroughABastionKnowsItsKeyAndHosts has the real ssh say what it would do.
func TestShellThroughABastionKnowsItsKeyAndHosts(t *testing.T) {
	testenv.Commands(t, "ssh")
	dir := filepath.Join(t.TempDir(), "it's 100% mine")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	known := filepath.Join(dir, "known hosts")
	h := inventory.SSH{Address: "10.0.0.9", Port: 2201, User: "ops", KeyPath: filepath.Join(dir, "key"), KnownHostsPath: known,
		Certificates: []string{filepath.Join(dir, "a cert")}, Agent: filepath.Join(dir, "agent socket"),
		Bastion: &inventory.SSH{Address: "192.0.2.1", Port: 2222, User: "jump", KeyPath: filepath.Join(dir, "jump key"), KnownHostsPath: known}}
	out, err := exec.Command("ssh", append([]string{"-G"}, sshhost.OpenSSH(h)...)...).CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, want := range []string{"port 2201", "user ops", "hostname 10.0.0.9", "userknownhostsfile " + known, "certificatefile " + strings.ReplaceAll(filepath.Join(dir, "a cert"), "%", "%%"), "identityagent " + filepath.Join(dir, "agent socket"), "-p 2222 -l jump -i ", "jump key", `-W "[%h]:%p"`} {
		if !strings.Contains(string(out), want) {
			t.Errorf("ssh does not know %q:\n%s", want, out)
		}
	}
}

// TestShellThroughTwoBastions has the real ssh read the way to the second out of the way to the first.
func TestShellThroughTwoBastions(t *testing.T) {
	testenv.Commands(t, "ssh")
	dir := t.TempDir()
	second := filepath.Join(dir, "second")
	if err := os.WriteFile(second, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	h := inventory.SSH{Address: "10.0.0.9", Port: 22, User: "ops", Identities: []string{filepath.Join(dir, "none"), second},
		Bastion: &inventory.SSH{Address: "inner", Port: 22, User: "ops", Bastion: &inventory.SSH{Address: "outer", Port: 2222, User: "jump"}}}
	// A stand-in for ssh that shows its arguments and, once, what its own way is.
	script := "#!/bin/sh\nprintf '%s\\n' \"$@\" >>" + dir + "/log\nfor a; do case $a in ProxyCommand=*) c=${a#ProxyCommand=}; c=$(printf %s \"$c\" | sed 's/%h/inner/; s/%p/22/'); sh -c \"$c\";; esac; done\n"
	if err := os.WriteFile(filepath.Join(dir, "ssh"), []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command("ssh", append([]string{"-G"}, sshhost.OpenSSH(h)...)...).Output()
	if err != nil {
		t.Fatal(err)
	}
	command := ""
	for line := range strings.Lines(string(out)) {
		if rest, ok := strings.CutPrefix(line, "proxycommand "); ok {
			command = strings.TrimSpace(rest)
		}
	}
	// ssh expands % once before its shell reads the command.
	run := exec.Command("sh", "-c", strings.NewReplacer("%%", "%", "%h", "10.0.0.9", "%p", "22").Replace(command))
	run.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"))
	if text, err := run.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	log, err := os.ReadFile(filepath.Join(dir, "log"))
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"[10.0.0.9]:22\n--\ninner\n", "-p\n2222\n-l\njump\n-W\n[inner]:22\n--\nouter\n"} {
		if !strings.Contains(string(log), want) {
			t.Errorf("ssh was not called with %q:\n%s", want, log)
		}
	}
	if !strings.Contains(string(out), "identityfile "+second) {
		t.Errorf("ssh does not know the second key:\n%s", out)
	}
}

// sudo wants a password, whoever calls it.
const sudo = `#!/bin/sh
while [ "$1" != -- ]; do [ "$1" != -p ] || prompt=$2; shift; done
shift
printf "$prompt" >&2
read -r given && [ "$given" = open ] && AS=root exec "$@"
`

// TestCommandOnAHostReadsOurInput: every byte and its end; and a command that reads none ends all the same.
func TestCommandOnAHostReadsOurInput(t *testing.T) {
	bin := t.TempDir()
	if err := os.WriteFile(filepath.Join(bin, "sudo"), []byte(sudo), 0o755); err != nil {
		t.Fatal(err)
	}
	server := hosttest.NewServer(t, hosttest.ServerOptions{Env: []string{"PATH=" + bin + ":" + os.Getenv("PATH")}})
	h := server.Inventory("cp-1")
	h.SSH.User, h.SSH.KeyPath, h.SSH.SudoPassword = "ops", newKeyFile(t), true
	login := sshhost.NewFleet(sshhost.Options{SudoPassword: func(string) (string, error) { return "open", nil }}).Open
	open, w := io.Pipe()
	defer w.Close()
	data := bytes.Repeat([]byte{0, 4, '\n', 0xff, '\r', '\n'}, 1<<15)
	for name, c := range map[string]struct {
		in   io.Reader
		args []string
		out  []byte
		code int
		root bool
	}{
		"reads all of it": {bytes.NewReader(data), []string{"sh", "-c", "cat; exit 7"}, data, 7, false},
		"reads nothing":   {open, []string{"echo", "done"}, []byte("done\n"), 0, false},
		"is root's":       {strings.NewReader("ours"), []string{"sh", "-c", "echo $AS; cat"}, []byte("root\nours"), 0, true},
	} {
		var out, errOut bytes.Buffer
		s := &session{clusterOptions: &clusterOptions{streams: Streams{In: c.in, Out: &out, Err: &errOut}}, Session: workflow.Session{Login: login}}
		cmd := &cobra.Command{}
		cmd.SetContext(t.Context())
		err := runOn(cmd, s, h, c.args, c.root)
		if code := exitCode(t.Context(), err); code != c.code || !bytes.Equal(out.Bytes(), c.out) {
			t.Errorf("%s: code %d, %d bytes, want %d and %d; %v %s", name, code, out.Len(), c.code, len(c.out), err, &errOut)
		}
	}
}

// newKeyFile is a private key to log in with.
func newKeyFile(t *testing.T) string {
	t.Helper()
	_, key, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	block, err := ssh.MarshalPrivateKey(key, "test")
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(path, pem.EncodeToMemory(block), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
