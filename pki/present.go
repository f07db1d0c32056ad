package pki

import (
	"net/netip"
	"slices"
)

// Present returns a request for each stored certificate that keeps its subject, names, usage and key type. Only the
// lifetimes come from table, which must not be empty.
func (s *Secrets) Present(table []Request) (out []Request) {
	readers := map[leafKey][]string{}
	for _, r := range table {
		readers[leafKey{r.Host, r.Name}] = r.Readers
	}
	for _, key := range s.sortedKeys() {
		cert := s.leaves[key].cert
		r := Request{Host: key.host, Name: key.name, Algorithm: algorithmOf(cert.PublicKey), Life: table[0].Life, Successors: table[0].Successors,
			CommonName: cert.Subject.CommonName, Organization: cert.Subject.Organization, DNSNames: cert.DNSNames, Readers: readers[key]}
		for _, ip := range cert.IPAddresses {
			address, _ := netip.AddrFromSlice(ip)
			r.IPs = append(r.IPs, address.Unmap())
		}
		for _, usage := range []Usage{Server, Client, Both} {
			if slices.Equal(usage.extKeyUsages(), cert.ExtKeyUsage) {
				r.Usage = usage
			}
		}
		for _, name := range Authorities() {
			if slices.ContainsFunc(s.authorities[name].trusted(), func(ca CA) bool { return ca.signed(cert) }) {
				r.CA = name
			}
		}
		out = append(out, r)
	}
	return out
}
