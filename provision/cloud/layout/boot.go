package layout

import (
	"crypto/sha256"
	_ "embed" // for the scripts
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"

	"golang.org/x/crypto/ssh"
)

//go:embed etcd-disk.sh
var etcdDisk string

//go:embed host-keys.sh
var hostKeys string

// EtcdDiskScript formats the disk that is meant for etcd and mounts it. It may run again, at every boot;
// it is done when EtcdMount is a mount point.
func EtcdDiskScript() string { return etcdDisk }

// EtcdMount is where the disk of its own is mounted: etcd's data directory.
const EtcdMount = "/var/lib/etcd"

// ProofsPath is where a machine proves its SSH host keys: a line for each, as HostKeyProof returns it.
const ProofsPath = "/etc/ssh/ssh_host_proofs"

// HostKeyScript proves the host keys that a machine has by then, with its nonce. It may run again.
func HostKeyScript(nonce string) string { return "nonce=" + nonce + "\n" + hostKeys }

// HostKeyProof is how the machine with a nonce proves a host key: the key, and a hash of both. A plain hash does for
// HMAC, since what it could be extended to is no key.
func HostKeyProof(nonce string, key ssh.PublicKey) string {
	text := strings.TrimSpace(string(ssh.MarshalAuthorizedKey(key)))
	return fmt.Sprintf("%s %x", text, sha256.Sum256([]byte(nonce+" "+text)))
}

// CloudConfig is the user data of a machine, in the form of cloud-init. It holds no private key: keys come by SSH.
// loginKey is the public key that may log in, where the cloud does not put it there. nonce is what the machine proves
// its host keys with; empty: it does not. cloud-init runs commands last, long after it has made the host keys, and as
// lines of a script that only root reads. It reads JSON, which is YAML.
func CloudConfig(m Machine, etcdDisk bool, loginKey, nonce string, commands ...string) string {
	type file struct {
		Path        string `json:"path"`
		Permissions string `json:"permissions"`
		Encoding    string `json:"encoding"`
		Content     string `json:"content"`
	}
	config := struct {
		Hostname         string   `json:"hostname"`
		PreserveHostname bool     `json:"preserve_hostname"`
		PasswordLogin    bool     `json:"ssh_pwauth"`
		LoginKeys        []string `json:"ssh_authorized_keys,omitempty"`
		Files            []file   `json:"write_files,omitempty"`
		Early            []string `json:"bootcmd,omitempty"`
		Commands         []string `json:"runcmd,omitempty"`
	}{Hostname: m.Name}
	if loginKey != "" {
		config.LoginKeys = []string{loginKey}
	}
	if nonce != "" {
		// An image that was taken from a machine has that one's proofs. This is before anybody can log in.
		config.Early = []string{"cloud-init-per instance host-proofs rm -f " + ProofsPath}
		config.Commands = append(config.Commands, HostKeyScript(nonce))
	}
	if etcdDisk {
		const path = "/usr/local/sbin/etcd-disk"
		config.Files = []file{{path, "0755", "b64", base64.StdEncoding.EncodeToString([]byte(EtcdDiskScript()))}}
		config.Commands = append(config.Commands, path)
	}
	config.Commands = append(config.Commands, commands...)
	text, err := json.MarshalIndent(config, "", "  ")
	if err != nil { // texts and lists: cannot fail
		panic(err)
	}
	return "#cloud-config\n" + string(text) + "\n"
}

// StartupScript does what CloudConfig says, on images without cloud-init: at every boot. Empty: there is nothing to do.
func StartupScript(etcdDisk bool, nonce string, commands ...string) string {
	out := ""
	if nonce != "" {
		out = "#!/bin/sh\n" + HostKeyScript(nonce)
	}
	out += strings.Join(commands, "") // before the disk script, which exits
	if etcdDisk {
		out += EtcdDiskScript()
	}
	return out
}
