package layout

import (
	"crypto/sha256"
	_ "embed" // for the script
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
)

//go:embed first-boot.sh
var firstBoot string

// FirstBootDir holds the spec's packages and user data on a host, with their log and exit status. Its name is unique
// to the machine, because a custom image can contain the directory of the machine that it was captured from.
func FirstBootDir(nonce string) string {
	sum := sha256.Sum256([]byte("first-boot " + nonce))
	return fmt.Sprintf("/var/lib/first-boot/%x", sum[:4])
}

// FirstBoot returns the commands that mount a host's data disks, install its packages and run its user data, once.
func (c Cluster) FirstBoot(host string) []string {
	s := c.Spec.Spec.Provider.Cloud()
	disks, pool := c.DataDiskScript(host), c.ownScript(host)
	if len(s.Packages) == 0 && s.UserData+disks+pool == "" {
		return nil
	}
	write := func(name, content string) string {
		if content == "" {
			return ""
		}
		return fmt.Sprintf("echo %s | base64 -d >\"$dir/%s\"\n", base64.StdEncoding.EncodeToString([]byte(content)), name)
	}
	return []string{"dir=" + FirstBootDir(c.Nonces[host]) + "\nif [ ! -e \"$dir/status\" ]; then\ninstall -d -m 0700 \"$dir\"\n" +
		write("packages", strings.Join(s.Packages, "\n")) + write("script", s.UserData) + write("disks", disks) + write("pool", pool) + firstBoot + "fi\n"}
}

// BootSettings holds digests of the spec fields that take effect only when a host is created, by field name. The
// providers do not compare these fields, so the state records them. The data disks are recorded in full, as JSON.
type BootSettings map[string]string

// Customized reports whether a host with these settings mounts data disks, installs packages or runs user data.
func (b BootSettings) Customized() bool {
	return slices.ContainsFunc(customizations(), func(field string) bool { return b[field] != "" })
}

func customizations() []string {
	return []string{"dataDisks", "packages", "controlPlane.userData", "etcd.userData", "pools.userData", "userData"}
}

func (c Cluster) machine(host string) Machine {
	if i := slices.IndexFunc(c.Machines, func(m Machine) bool { return m.Name == host }); i >= 0 {
		return c.Machines[i]
	}
	return Machine{}
}

func (c Cluster) ownScript(host string) string {
	m, p := c.machine(host), c.Spec.Spec.Provider
	controlPlane, etcd := p.BootScripts()
	return ByRole(m.Role, controlPlane, etcd, p.Pool(m.Pool).BootScript).UserData
}

func bootSettings(cluster Cluster, host string) BootSettings {
	s, m := cluster.Spec, cluster.machine(host)
	out, c := BootSettings{}, s.Spec.Provider.Cloud()
	add := func(field string, values ...string) {
		if text := strings.Join(values, " "); text != "" {
			out[field] = fmt.Sprintf("%x", sha256.Sum256([]byte(text)))
		}
	}
	add("packages", slices.Sorted(slices.Values(c.Packages))...)
	add("userData", c.UserData)
	own := s.Spec.Provider.Pool(m.Pool)
	add(ByRole(m.Role, "controlPlane", "etcd", "pools")+".userData", cluster.ownScript(host))
	if len(own.DataDisks) > 0 {
		text, _ := json.Marshal(own.DataDisks) // Strings and numbers cannot fail.
		out["dataDisks"] = string(text)
	}
	if v := s.Spec.Provider.VSphere; v != nil {
		v = v.ForPool(m.Pool)
		add("addresses", append([]string{v.Addresses.Subnet, v.Addresses.Gateway}, v.Addresses.Nameservers...)...)
	}
	return out
}

// BootSettings returns the settings that a host was created with, or will be created with.
func (c Cluster) BootSettings(host string) BootSettings {
	out := bootSettings(c, host)
	if c.Seen.Machines[host] != "" {
		// A host without a record has no packages or user data, and is assumed to have the spec's addresses.
		for _, field := range customizations() {
			delete(out, field)
		}
		maps.Copy(out, c.Seen.Boot[host])
	} else if disks := c.Seen.Boot[host]["dataDisks"]; disks != "" && c.Seen.HasDisks[host] && c.Spec.Spec.Provider.Spot(c.machine(host).Pool) {
		out["dataDisks"] = disks // The successor of a reclaimed machine gets its disks.
	}
	return out
}

// ChangedBootSettings lists the fields that changed in the spec after a host was created.
func (c Cluster) ChangedBootSettings(host string) []string {
	have, want := c.BootSettings(host), bootSettings(c, host)
	return slices.DeleteFunc(append([]string{"addresses"}, customizations()...), func(field string) bool { return have[field] == want[field] })
}
