package hostconfig

import (
	_ "embed"
	"regexp"
	"strings"

	"clusterctl/components/resource"
)

// CheckScript runs one Check on a host. Its arguments are the name, the subject and the SSH user.
//
//go:embed checks.sh
var CheckScript string

// Check asks a program whether it would start with its current configuration.
type Check struct {
	Name    string // a function of CheckScript
	Subject string // a file or a unit; may be empty
	Failure string // what it means if the check fails
}

// checks selects checks by a file's path. The first group of a pattern is the subject.
var checks = []struct {
	path          *regexp.Regexp
	name, failure string
}{
	{regexp.MustCompile(`^()/etc/ssh/(sshd_config|ssh_host_)`), "sshd", `"sshd -t" fails, so sshd would not start again`},
	{regexp.MustCompile(`^()/etc/ssh/sshd_config`), "login", "sshd would lock clusterctl out after its next start"},
	{regexp.MustCompile(`^(/etc/sudoers(\.d/[^./]+)?)$`), "sudoers", `"visudo -c" rejects`},
	{regexp.MustCompile(`^(/etc/fstab)$`), "fstab", `"findmnt --verify" rejects`},
	{regexp.MustCompile(`^()/etc/(sysconfig/)?nftables`), "nftables", `"nft --check" rejects the rules that the host loads at boot`},
	{regexp.MustCompile(`^(/etc/netplan)/`), "netplan", `"netplan generate" rejects`},
	{regexp.MustCompile(`^/(?:etc|lib|usr/lib)/systemd/system/([^/]*[^/@]\.(?:service|socket|timer|mount|automount|path|swap))(?:$|\.d/)`), "unit", `"systemd-analyze verify" rejects`},
}

// ChecksOf returns the checks for a file of the host settings that is written or removed.
func ChecksOf(r resource.Resource) []Check {
	if resource.SettingOf(r) == nil {
		return nil
	}
	return checksOfPath(r.Key().Name)
}

// BootChecks returns the checks for a change whose files are unknown. Units are left out.
func BootChecks() (out []Check) {
	for _, path := range []string{"/etc/ssh/sshd_config", "/etc/sudoers", "/etc/fstab", "/etc/nftables.conf", "/etc/netplan/"} {
		out = append(out, checksOfPath(path)...)
	}
	return out
}

func checksOfPath(path string) (out []Check) {
	for _, c := range checks {
		if match := c.path.FindStringSubmatch(path); match != nil {
			out = append(out, Check{c.name, match[1], strings.TrimSpace(c.failure + " " + match[1])})
		}
	}
	return out
}
