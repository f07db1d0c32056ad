package bundle

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"strings"

	cdx "github.com/CycloneDX/cyclonedx-go"
)

// staticLibraries are the Debian packages of the C libraries that are linked statically, and their CPE products.
var staticLibraries = map[string]struct{ pkg, cpe string }{
	"glibc":      {"libc6", "gnu:glibc"},
	"libseccomp": {"libseccomp2", "libseccomp_project:libseccomp"},
}

// libraryComponent describes a C library. Scanners match a distribution's advisories by its release and the source
// package. Without these, they can only match the upstream version by its CPE.
func libraryComponent(ctx context.Context, l library, arch string) cdx.Component {
	c := cdx.Component{Type: cdx.ComponentTypeLibrary, BOMRef: "library:" + l.Name + "@" + l.Version, Name: l.Name, Version: l.Version}
	if purl, version := debianPackage(ctx, l, arch); purl != "" {
		c.PackageURL, c.Version = purl, version // Scanners compare the version field with the distribution's fixed versions.
		return c
	}
	c.PackageURL = "pkg:generic/" + l.Name + "@" + l.Version
	if cpe := staticLibraries[l.Name].cpe; cpe != "" {
		c.CPE = "cpe:2.3:a:" + cpe + ":" + l.Version + ":*:*:*:*:*:*:*"
	}
	return c
}

// debianPackage returns the URL and version of this machine's package that provides a library. They are empty if there is none.
func debianPackage(ctx context.Context, l library, arch string) (purl, version string) {
	static, name := staticLibraries[l.Name].pkg != "", cmp.Or(staticLibraries[l.Name].pkg, l.Name)
	out, err := exec.CommandContext(ctx, "dpkg-query", "--show", "--showformat=${Version} ${source:Package}\n", name).Output()
	var installed, source string
	if _, malformed := fmt.Sscan(string(out), &installed, &source); err != nil || malformed != nil {
		return "", ""
	}
	release, _ := os.ReadFile("/etc/os-release")
	field := func(key string) string {
		if m := regexp.MustCompile(`(?m)^` + key + `="?([^"\n]*)`).FindSubmatch(release); m != nil {
			return string(m[1])
		}
		return ""
	}
	if field("ID") == "" || static && !strings.HasPrefix(installed, l.Version+"-") {
		return "", ""
	}
	if !static { // A cross build downloads its own version of the package.
		installed = l.Version
	}
	qualifiers := url.Values{"arch": {arch}, "distro": {field("ID") + "-" + cmp.Or(field("VERSION_ID"), field("VERSION_CODENAME"))}}
	if source != name {
		qualifiers.Set("upstream", source)
	}
	return "pkg:deb/" + field("ID") + "/" + url.QueryEscape(name) + "@" + url.QueryEscape(installed) + "?" + qualifiers.Encode(), installed
}
