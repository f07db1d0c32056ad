package release

// Payload names files of the build machine's distribution that are appended to a binary as a zip archive, together with
// the shared libraries that they need.
type Payload struct {
	Binaries []string // absolute paths
	Plugins  string   // pattern of the shared objects that the binaries load, relative to the library directory
	Packages []string // the Debian packages that provide them
}

// Netfilter is nft, iptables and ipset for hosts that lack them. The version is the launcher's. The SBOM lists the
// versions of the packages.
func Netfilter() Component {
	c := own("netfilter")
	c.Artifacts[0].Payload = &Payload{
		Binaries: []string{"/usr/sbin/nft", "/usr/sbin/xtables-nft-multi", "/usr/sbin/ipset"},
		Plugins:  "xtables/lib[xi]*.so",
		Packages: []string{"nftables", "iptables", "ipset"},
	}
	return c
}
