package local

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"clusterctl/provision"
	"clusterctl/provision/file"
	"clusterctl/provision/host/sshkey"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// writeIdentity puts into a host's root file system what makes it this host: names, keys and
// neighbours. It goes through the mounted overlay, so it may be done while the host runs, and
// writes only what differs. What the cluster may change later (machine id, resolver, lines of
// others) is left alone.
func writeIdentity(rootfs string, l layout, h inventory.Host, k keys) error {
	root, err := os.OpenRoot(rootfs)
	if err != nil {
		return fmt.Errorf("cannot write the hostname, SSH keys and network files of host %s: %w", h.Name, err)
	}
	defer root.Close()
	pair := k.hosts[h.Name]
	err = errors.Join(
		putOnce(root, "/etc/hostname", []byte(h.Name+"\n"), 0o644),
		putOnce(root, "/etc/machine-id", machineID(pair.public), 0o444),
		putOnce(root, "/etc/resolv.conf", resolvConf(MachineNameservers(), l.gateways()[0]), 0o644),
		putLines(root, "/etc/hosts", hostsLines(l.hosts), 0o644),
		putFile(root, "/etc/ssh/ssh_host_ed25519_key", pair.private, 0o600),
		putFile(root, "/etc/ssh/ssh_host_ed25519_key.pub", ssh.MarshalAuthorizedKey(pair.public), 0o644),
		root.MkdirAll("root/.ssh", 0o700),
		putLines(root, "/root/.ssh/authorized_keys", []string{strings.TrimSpace(string(ssh.MarshalAuthorizedKey(k.login)))}, 0o600),
	)
	if err != nil {
		return fmt.Errorf("cannot write the hostname, SSH keys and network files of host %s: %w", h.Name, err)
	}
	return nil
}

// machineID derives the id (machine-id(5): 32 hex digits) from the host's key: the same for the
// life of the host, another for every other one.
func machineID(key ssh.PublicKey) []byte {
	sum := sha256.Sum256(append([]byte("machine-id "), key.Marshal()...))
	return []byte(hex.EncodeToString(sum[:16]) + "\n")
}

func hostsLines(inv inventory.Inventory) []string {
	lines := []string{"127.0.0.1 localhost", "::1 localhost ip6-localhost ip6-loopback"}
	for _, h := range inv.Hosts {
		lines = append(lines, h.Address.String()+" "+h.Name)
	}
	return lines
}

// MachineNameservers gives the servers that this machine asks, without those that only it can
// reach (systemd-resolved's stub, whose upstream is in a second file).
func MachineNameservers() []netip.Addr {
	for _, path := range []string{"/etc/resolv.conf", "/run/systemd/resolve/resolv.conf"} {
		data, err := os.ReadFile(path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if servers := nameservers(data); len(servers) > 0 {
			return servers
		}
	}
	return nil
}

// nameservers reads resolv.conf(5) and omits loopback addresses.
func nameservers(resolv []byte) []netip.Addr {
	var out []netip.Addr
	for s := bufio.NewScanner(bytes.NewReader(resolv)); s.Scan(); {
		f := strings.Fields(s.Text())
		if len(f) < 2 || f[0] != "nameserver" {
			continue
		}
		if a, err := netip.ParseAddr(f[1]); err == nil && !a.IsLoopback() {
			out = append(out, a)
		}
	}
	return out
}

// resolvConf names the servers, or the gateway when there are none.
func resolvConf(servers []netip.Addr, gateway netip.Addr) []byte {
	if len(servers) == 0 {
		servers = []netip.Addr{gateway}
	}
	var b bytes.Buffer
	for _, a := range servers {
		fmt.Fprintf(&b, "nameserver %s\n", a)
	}
	return b.Bytes()
}

// keys are a cluster's SSH keys. They live in the state directory, so that a host has the same
// key after a restart and known_hosts holds it before the host first runs.
type keys struct {
	login ssh.PublicKey          // may log in as root
	hosts map[string]hostKeyPair // by host name
}

// hostKeyPair is what a host shows to its callers.
type hostKeyPair struct {
	private []byte // OpenSSH PEM
	public  ssh.PublicKey
}

func (p *Provider) sshDir() string         { return filepath.Join(p.opts.StateDir, "ssh") }
func (p *Provider) loginKeyPath() string   { return provision.LoginKeyPath(p.opts.StateDir) }
func (p *Provider) knownHostsPath() string { return provision.KnownHostsPath(p.opts.StateDir) }
func (p *Provider) hostKeyPath(host string) string {
	return filepath.Join(p.sshDir(), "host-keys", host)
}

// ensureKeys reads the keys or makes those that are missing, and writes known_hosts.
func (p *Provider) ensureKeys(inv inventory.Inventory) (keys, error) {
	if err := os.MkdirAll(filepath.Join(p.sshDir(), "host-keys"), 0o700); err != nil {
		return keys{}, fmt.Errorf("cannot create the directory of SSH keys: %w", err)
	}
	k := keys{hosts: map[string]hostKeyPair{}}
	_, login, err := ensureKey(p.loginKeyPath(), "clusterctl")
	if err != nil {
		return keys{}, err
	}
	k.login = login
	if err := writeFile(p.loginKeyPath()+".pub", ssh.MarshalAuthorizedKey(login), 0o644); err != nil {
		return keys{}, err
	}
	var known bytes.Buffer
	for _, h := range inv.Hosts {
		private, public, err := ensureKey(p.hostKeyPath(h.Name), h.Name)
		if err != nil {
			return keys{}, err
		}
		k.hosts[h.Name] = hostKeyPair{private, public}
		fmt.Fprintln(&known, knownhosts.Line([]string{h.Address.String(), h.Name}, public))
	}
	previous, err := os.ReadFile(p.previousHostsPath())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return keys{}, err
	}
	return k, p.saveKnownHosts(append(known.Bytes(), previous...))
}

// ensureKey reads an Ed25519 key, or makes one when there is no file. A file that cannot be read
// is an error: a new key would lock us out of hosts that run.
func ensureKey(path, comment string) ([]byte, ssh.PublicKey, error) {
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		data, err = sshkey.Make(path, comment)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("SSH key %s: %w", path, err)
	}
	signer, err := ssh.ParsePrivateKey(data)
	if err != nil {
		return nil, nil, remedy.With(fmt.Errorf("cannot read SSH key %s: %w", path, err), remedy.Do("restore the file, or remove the cluster").Run("clusterctl", "down", "SPEC"))
	}
	return data, signer.PublicKey(), nil
}

// writeFile replaces a file of this machine whole, unless it has that content already.
func writeFile(path string, data []byte, mode fs.FileMode) error {
	if have, err := os.ReadFile(path); err == nil && bytes.Equal(have, data) {
		return os.Chmod(path, mode)
	}
	if err := file.Write(path, data, mode); err != nil {
		return fmt.Errorf("cannot write %s: %w", path, err)
	}
	return nil
}
