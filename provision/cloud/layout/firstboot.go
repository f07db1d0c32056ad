package layout

import (
	"crypto/sha256"
	_ "embed" // for the script
	"encoding/base64"
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/provision/spec"
)

//go:embed first-boot.sh
var firstBoot string

// FirstBootDir holds the spec's packages and user data on a host, with their log and exit status. Its name is unique
// to the machine, because a custom image can contain the directory of the machine that it was captured from.
func FirstBootDir(nonce string) string {
	sum := sha256.Sum256([]byte("first-boot " + nonce))
	return fmt.Sprintf("/var/lib/first-boot/%x", sum[:4])
}

// FirstBoot returns the commands that install the spec's packages and run its user data on a host, once.
func (c Cluster) FirstBoot(host string) []string {
	s := c.Spec.Spec.Provider.Cloud()
	if len(s.Packages) == 0 && s.UserData == "" {
		return nil
	}
	write := func(name, content string) string {
		return fmt.Sprintf("echo %s | base64 -d >\"$dir/%s\"\n", base64.StdEncoding.EncodeToString([]byte(content)), name)
	}
	return []string{"dir=" + FirstBootDir(c.Nonces[host]) + "\nif [ ! -e \"$dir/status\" ]; then\ninstall -d -m 0700 \"$dir\"\n" +
		write("packages", strings.Join(s.Packages, "\n")) + write("script", s.UserData) + firstBoot + "fi\n"}
}

// BootSettings holds digests of the spec fields that take effect only when a host is created, by field name. The
// providers do not compare these fields, so the state records them.
type BootSettings map[string]string

// Customized reports whether a host with these settings installs packages or runs user data.
func (b BootSettings) Customized() bool { return b["packages"] != "" || b["userData"] != "" }

func bootSettings(s *spec.Cluster) BootSettings {
	out, c := BootSettings{}, s.Spec.Provider.Cloud()
	add := func(field string, values ...string) {
		if text := strings.Join(values, " "); text != "" {
			out[field] = fmt.Sprintf("%x", sha256.Sum256([]byte(text)))
		}
	}
	add("packages", slices.Sorted(slices.Values(c.Packages))...)
	add("userData", c.UserData)
	if v := s.Spec.Provider.VSphere; v != nil {
		add("addresses", append([]string{v.Addresses.Subnet, v.Addresses.Gateway}, v.Addresses.Nameservers...)...)
	}
	return out
}

// BootSettings returns the settings that a host was created with, or will be created with.
func (c Cluster) BootSettings(host string) BootSettings {
	out := bootSettings(c.Spec)
	if c.Seen.Machines[host] != "" {
		// A host without a record has no packages or user data, and is assumed to have the spec's addresses.
		delete(out, "packages")
		delete(out, "userData")
		maps.Copy(out, c.Seen.Boot[host])
	}
	return out
}

// ChangedBootSettings lists the fields that changed in the spec after a host was created.
func (c Cluster) ChangedBootSettings(host string) []string {
	have, want := c.BootSettings(host), bootSettings(c.Spec)
	return slices.DeleteFunc([]string{"addresses", "packages", "userData"}, func(field string) bool { return have[field] == want[field] })
}
