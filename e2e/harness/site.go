package harness

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/tools/txtar"

	"clusterctl/e2e/hosttest"
	"clusterctl/provision/event"
	"clusterctl/provision/host"
	"clusterctl/provision/host/sshhost"
	"clusterctl/provision/inventory"
	"clusterctl/provision/local"
)

const (
	// SudoPassword is the password of the login users.
	SudoPassword = "correct horse 'battery' $taple"

	SitePlane  = "e2e-ssh-cp-1"
	SiteWorker = "e2e-ssh-default-1"
)

// Site is two machines that were there before, of two releases of Debian, with all that testdata/site.txtar has.
// Whoever logs in is not root, sudo asks for a password on the first and not on the second (user ops), or on both
// (user clerk).
type Site struct {
	inv        inventory.Inventory
	root       *host.Pool // for the test's own looking
	keyPath    string     // with a space in it
	KnownHosts string
}

// NewSite makes the machines with the local provider, which the program under test does not see.
func NewSite(t *testing.T) *Site {
	t.Helper()
	r := NewRack(t, "e2e-ssh")
	dir := filepath.Join(Paths.Work, r.Name)
	if err := os.MkdirAll(filepath.Join(dir, "my keys"), 0o700); err != nil {
		t.Fatal(err)
	}
	m := &Site{keyPath: filepath.Join(dir, "my keys", "login key"), KnownHosts: filepath.Join(dir, "known_hosts")}
	first, options := r.Layout, r.Options
	first.Spec.Workers = nil
	if _, err := local.New(options).Ensure(t.Context(), &first, event.Discard); err != nil {
		t.Fatal(err)
	}
	var err error
	options.Release, options.Packages = "trixie", []string{"csh", "fish", "locales", "tzdata", "zsh"}
	if m.inv, err = local.New(options).Ensure(t.Context(), &r.Layout, event.Discard); err != nil {
		t.Fatal(err)
	}
	m.root = host.NewPool(m.inv, sshhost.NewFleet(sshhost.Options{}).Open)
	t.Cleanup(func() { _ = m.root.Close() })
	m.furnish(t)
	m.makeUsers(t, makeKey(t, m.keyPath))
	known, err := os.ReadFile(m.inv.Hosts[0].SSH.KnownHostsPath)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(m.KnownHosts, known, 0o600); err != nil {
		t.Fatal(err)
	}
	return m
}

// makeKey makes a login key and gives its line for authorized_keys.
func makeKey(t *testing.T, path string) string {
	t.Helper()
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	block, err := ssh.MarshalPrivateKey(private, "e2e")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, pem.EncodeToMemory(block), 0o600); err != nil {
		t.Fatal(err)
	}
	key, err := ssh.NewPublicKey(public)
	if err != nil {
		t.Fatal(err)
	}
	return string(ssh.MarshalAuthorizedKey(key))
}

// furnish gives the machines what others have on theirs, before anybody logs in who is not the test itself.
func (m *Site) furnish(t *testing.T) {
	t.Helper()
	archive, err := txtar.ParseFile("testdata/site.txtar")
	if err != nil {
		t.Fatal(err)
	}
	var files []host.File
	for _, f := range archive.Files {
		files = append(files, hosttest.Content("/"+f.Name, 0o644, f.Data))
	}
	own := map[string]string{
		SitePlane:  `zone=America/St_Johns lang=de_DE.UTF-8 # which is not there: programs complain`,
		SiteWorker: `zone=Asia/Kathmandu lang=tr_TR.UTF-8; localedef -i tr_TR -f UTF-8 $lang; usermod --shell /usr/bin/zsh root`,
	}
	for _, h := range m.inv.Hosts {
		m.Run(t, h.Name, "systemctl is-system-running --wait", "")
		root, err := m.root.Get(h.Name)
		if err == nil {
			err = root.Put(t.Context(), files...)
		}
		if err != nil {
			t.Fatal(err)
		}
		m.Run(t, h.Name, "set -e\n"+own[h.Name]+`
echo "${SSH_CONNECTION%% *} desk.example.com" >>/etc/hosts # else sshd asks name servers that nobody reaches, for 20 s
ln -sf /usr/share/zoneinfo/$zone /etc/localtime
echo LANG=$lang >/etc/default/locale
sysctl --system
systemctl daemon-reexec
systemctl restart ssh`, "")
	}
}

// makeUsers makes the login users, on the second machine with shells that are no POSIX shells.
func (m *Site) makeUsers(t *testing.T, authorized string) {
	t.Helper()
	own := map[string]string{
		SitePlane:  "rule='ops ALL=(ALL) ALL' ops=/bin/bash clerk=/bin/bash",
		SiteWorker: "rule='ops ALL=(ALL) NOPASSWD: ALL' ops=/bin/csh clerk=/usr/bin/fish",
	}
	for _, h := range m.inv.Hosts {
		m.Run(t, h.Name, "set -e\n"+own[h.Name]+`
printf '%s\nclerk ALL=(ALL) ALL\n' "$rule" >/etc/sudoers.d/login
IFS= read -r password; IFS= read -r key
for u in ops clerk; do
	useradd --create-home --shell ${!u} $u
	printf '%s:%s\n' $u "$password" | chpasswd
	install -d -m 700 -o $u -g $u /home/$u/.ssh
	printf '%s\n' "$key" >/home/$u/.ssh/authorized_keys
	chown $u: /home/$u/.ssh/authorized_keys
	su --login $u --command true </dev/null >/dev/null 2>&1 # some shells make files when they run for the first time
done`, SudoPassword+"\n"+authorized)
	}
}

// Run runs a script as root, past the program under test.
func (m *Site) Run(t *testing.T, name, script, stdin string) string {
	t.Helper()
	h, err := m.root.Get(name)
	if err != nil {
		t.Fatal(err)
	}
	res, err := h.Run(t.Context(), host.Cmd{Args: []string{"bash", "-c", script}, Stdin: strings.NewReader(stdin)})
	if err != nil {
		t.Fatalf("%s: %v\n%s", name, err, res.Stdout)
	}
	return strings.TrimSpace(string(res.Stdout))
}

// Spec is a spec of the two machines.
func (m *Site) Spec(name, user, knownHosts string) string {
	return fmt.Sprintf(`apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata:
  name: %s
spec:
  kubernetes:
    version: %s
    apiServerArgs: {event-ttl: 1h0m0s}
  provider:
    ssh:
      user: %s
      keyPath: %s
      knownHostsPath: %s
  controlPlane:
    hosts:
      - name: %s
        address: %s
        sudoPassword: true
  workers:
    - name: default
      hosts:
        - name: %s
          address: %s
          sudoPassword: %v
`, name, KubernetesVersion, user, m.keyPath, knownHosts, SitePlane, m.Address(SitePlane), SiteWorker, m.Address(SiteWorker), user == "clerk")
}

func (m *Site) Address(name string) string {
	h, _ := m.inv.Get(name)
	return h.Address.String()
}

// Content is what is on the machines: files, units that run, interfaces, rules, mounts, kernel settings.
func (m *Site) Content(t *testing.T) map[string][]string {
	t.Helper()
	const script = `find /etc /opt /usr /home /root /srv /var/lib /var/tmp /tmp /run/clusterctl* /run/containerd /run/flannel -xdev \
  \( -path /var/lib/systemd -o -path /var/lib/private -o -path /var/lib/sudo -o -path /tmp/systemd-private-\* -o -path /var/tmp/systemd-private-\* \) -prune -o -type d -printf 'd %p\n' -o -printf '%y %m %p\n' 2>/dev/null
find /etc /home /root /usr/local /var/lib/cni -xdev -type f ! -path '/etc/*passwd-' ! -path '/etc/*group-' ! -path '/etc/*shadow-' -exec sha256sum {} + | sed 's/^/sum /'
systemctl list-units --type=service --state=running,failed --plain --no-legend | cut -d' ' -f1 | grep -v '^user@' | sed 's/^/unit /'
ip -br link | cut -d' ' -f1 | sed 's/^/link /'
nft --stateless list ruleset | sed 's/^/rule /'
sed 's/^[^ ]* \([^ ]*\).*/mount \1/' /proc/mounts | grep -v ' /run/user/'
sysctl net.ipv4.ip_forward net.ipv4.conf.all.rp_filter`
	out := map[string][]string{}
	for _, h := range m.inv.Hosts {
		lines := strings.Split(m.Run(t, h.Name, script, ""), "\n")
		slices.Sort(lines)
		out[h.Name] = lines
	}
	return out
}

// SettledContent is Content for machines that run a cluster. The kubelet deletes the files of ended pods once a minute,
// so SettledContent waits until none is left and two readings are equal.
func (m *Site) SettledContent(t *testing.T) map[string][]string {
	t.Helper()
	var content map[string][]string
	Eventually(t, 3*time.Minute, "the machines no longer change", func(context.Context) error {
		for _, h := range m.inv.Hosts {
			if ended := m.Run(t, h.Name, "crictl pods --quiet --state notready", ""); ended != "" {
				return fmt.Errorf("%s has ended pods: %s", h.Name, ended)
			}
		}
		first := m.Content(t)
		content = m.Content(t)
		if d := Differences(first, content); d != "" {
			return errors.New(d)
		}
		return nil
	})
	return content
}

// VerifyUnchanged fails the test when a refused command has changed anything.
func (m *Site) VerifyUnchanged(t *testing.T, before map[string][]string) {
	t.Helper()
	if d := Differences(before, m.Content(t)); d != "" {
		t.Errorf("a refused command changed the machines:\n%s", d)
	}
}

// Differences lists what is new (+) and what is gone (-) on each machine, a line each.
func Differences(before, after map[string][]string) string {
	var out []string
	for _, name := range []string{SitePlane, SiteWorker} {
		was, is := map[string]bool{}, map[string]bool{}
		for _, line := range before[name] {
			was[line] = true
		}
		for _, line := range after[name] {
			is[line] = true
			if !was[line] {
				out = append(out, name+" + "+line)
			}
		}
		for _, line := range before[name] {
			if !is[line] {
				out = append(out, name+" - "+line)
			}
		}
	}
	return strings.Join(out, "\n")
}
