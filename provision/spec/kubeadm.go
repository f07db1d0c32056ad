package spec

import "net/netip"

// inKubeadmServiceRange reports whether an address is inside kubeadm's default Service range, on a cluster that may come
// from kubeadm. That range is large enough to cover many host networks, and a running cluster cannot change it.
// Its first addresses belong to the API and DNS Services.
func (v *validator) inKubeadmServiceRange(r addressRange, a netip.Addr) bool {
	s := v.c.Spec
	return s.Provider.SSH != nil && s.Network.CNI == "none" && r.path.String() == at("network", "serviceCIDR").String() &&
		r.Prefix == netip.MustParsePrefix("10.96.0.0/12") && !netip.MustParsePrefix("10.96.0.0/24").Contains(a)
}
