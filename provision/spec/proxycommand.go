package spec

import (
	"cmp"
	"errors"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"clusterctl/provision/remedy"
)

var proxyToken = regexp.MustCompile(`%.?`)

// checkProxyCommand takes the tokens that the provider adds to the common ones.
func (v *validator) checkProxyCommand(path *field.Path, argv []string, extra ...string) {
	if !v.isSet(path) {
		return
	}
	v.checkCommand(path, argv)
	tokens := append([]string{"%%", "%h", "%p", "%r", "%n"}, extra...)
	for i, arg := range argv {
		used := proxyToken.FindAllString(arg, -1)
		switch {
		case slices.ContainsFunc(used, func(token string) bool { return !slices.Contains(tokens, token) }):
			v.add(path.Index(i), "has an unknown token; this provider supports "+strings.Join(tokens, ", "), "")
		case i == 0 && len(used) > 0:
			v.add(path.Index(i), "must be only the program, without tokens", "write each argument as a separate list entry")
		}
	}
}

func (v *validator) checkCloudProxy(path *field.Path, c CloudSettings, access CloudAccess) {
	v.checkProxyCommand(path.Child("proxyCommand"), c.ProxyCommand, "%i", "%z")
	if c.UseSSHConfig && len(c.ProxyCommand) > 0 {
		v.add(path.Child("useSSHConfig"), "cannot be used with proxyCommand", "")
	}
	if c.HasProxy() && access.SSH == "bastion" {
		v.add(path.Child("access", "ssh"), "must be private or public with a proxy command, which replaces the bastion", "")
	}
}

// HasProxy reports whether a proxy command may reach the hosts.
func (c CloudSettings) HasProxy() bool { return c.UseSSHConfig || len(c.ProxyCommand) > 0 }

// ProxyDir returns the directory in which the spec's proxy commands run.
func (c *Cluster) ProxyDir() string { return filepath.Dir(cmp.Or(c.TrustedFile, c.File)) }

func (c *Cluster) proxyCommands() (out [][]string) {
	if cloud := c.Spec.Provider.Cloud(); cloud != nil {
		out = append(out, cloud.ProxyCommand)
	}
	for h := range c.hosts() {
		out = append(out, h.ProxyCommand)
	}
	return slices.DeleteFunc(out, func(argv []string) bool { return len(argv) == 0 })
}

// RestrictProxyCommands refuses the proxy commands that the same spec lacks in checkout, which is a trusted version of the
// working directory. The others will run in that checkout, so they use its scripts.
func (c *Cluster) RestrictProxyCommands(checkout string) error {
	commands := c.proxyCommands()
	if len(commands) == 0 {
		return nil
	}
	if !filepath.IsLocal(c.Path) {
		return remedy.Refuse("%s: with a trusted checkout, the spec's path must be relative and below the working directory", c.Path)
	}
	path := filepath.Join(checkout, c.Path)
	trusted, err := Load(path)
	if invalid, ok := errors.AsType[*Error](err); ok { // It may name files that are not in Git.
		trusted = invalid.cluster
	}
	for _, argv := range commands {
		if trusted == nil || !slices.ContainsFunc(trusted.proxyCommands(), func(known []string) bool { return slices.Equal(known, argv) }) {
			return remedy.Refuse("%s: proxyCommand is new or differs from the trusted checkout, so it was not run; %s", c.Path,
				remedy.Text("review the command, and merge it in a separate pull request"))
		}
	}
	c.TrustedFile = path
	return nil
}
