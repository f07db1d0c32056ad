package simulation

import (
	"fmt"
	"net/netip"
	"testing"
	"time"
)

// move gives the first control planes the addresses that end in these numbers.
func (s *site) move(ends ...byte) {
	for i, end := range ends {
		if name, to := fmt.Sprint("cp-", i+1), netip.AddrFrom4([4]byte{198, 18, 0, end}); s.Address(name) != to {
			s.Move(name, to)
			s.addresses[name] = to
		}
	}
	s.Pass(time.Minute)
	s.layOut(three)
}

func TestAddressChangeOfMembers(t *testing.T) {
	for name, ends := range map[string][]byte{"One": {1, 77}, "Majority": {76, 77}, "HandedOn": {2, 77}} {
		t.Run(name, func(t *testing.T) {
			scenario(t, func(_ *testing.T, s *site) {
				s.reach(three)
				s.move(ends...)
				s.reach(three)
				s.requireMembers(three)
			})
		})
	}
}

func TestAddressSwapIsRefusedWithAdviceThatWorks(t *testing.T) {
	scenario(t, func(_ *testing.T, s *site) {
		s.reach(three)
		s.move(2, 1)
		s.exits(3, "up --yes", `first, move cp-1 to an unused address, update the spec and run: clusterctl up cluster.yaml; then move the members to their final addresses, one run of "up" each, with cp-1 last`)
		for _, end := range []byte{99, 2} {
			s.move(end, 1)
			s.reach(three)
		}
		s.requireMembers(three)
	})
}
