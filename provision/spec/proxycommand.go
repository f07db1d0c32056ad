package spec

import (
	"regexp"
	"slices"
	"strings"

	"clusterctl/provision/remedy"

	"k8s.io/apimachinery/pkg/util/validation/field"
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
			v.add(path.Index(i), "has an unknown token; this provider supports "+strings.Join(tokens, ", "), nil)
		case i == 0 && len(used) > 0:
			v.add(path.Index(i), "must be only the program, without tokens", remedy.Do("write each argument as a separate list entry"))
		}
	}
}

func (v *validator) checkCloudProxy(path *field.Path, c CloudSettings, access CloudAccess) {
	v.checkProxyCommand(path.Child("proxyCommand"), c.ProxyCommand, "%i", "%z")
	if c.UseSSHConfig && len(c.ProxyCommand) > 0 {
		v.add(path.Child("useSSHConfig"), "cannot be used with proxyCommand", nil)
	}
	if c.HasProxy() && access.SSH == "bastion" {
		v.add(path.Child("access", "ssh"), "must be private or public with a proxy command, which replaces the bastion", nil)
	}
}

// HasProxy reports whether a proxy command may reach the hosts.
func (c CloudSettings) HasProxy() bool { return c.UseSSHConfig || len(c.ProxyCommand) > 0 }
