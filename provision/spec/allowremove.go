package spec

import (
	"fmt"
	"net/netip"
	"slices"

	"clusterctl/provision/remedy"

	"k8s.io/apimachinery/pkg/api/validate/content"
)

// checkAllowRemove rejects a confirmation for a host of the spec, because it would also cover a later, accidental removal.
func (v *validator) checkAllowRemove() {
	for i, name := range v.c.Spec.AllowRemove {
		switch path := at("allowRemove").Index(i); {
		case slices.Contains(v.c.HostNames(), name):
			v.add(path, fmt.Sprintf("host %s is still in the spec", name), remedy.Do("delete either this entry or the host"))
		case len(content.IsDNS1123Subdomain(name)) > 0, isAddress(name) && !slices.ContainsFunc(v.c.HostNames(), isAddress):
			v.blockUp(path, fmt.Sprintf("%q is not a host name, so it allows nothing", name), remedy.Do("list the name of each removed host"))
		}
	}
}

func isAddress(text string) bool {
	_, err := netip.ParseAddr(text)
	return err == nil
}
