package pki

import "testing"

func TestCAIsControlledOnlyWithItsKey(t *testing.T) {
	genuine, forged := mustNew(t, ""), mustNew(t, "")
	onHost, certificate := genuine.Trusted(ClusterCA), keyless([]CA{genuine.Signer(ClusterCA)})
	forged.authorities[ClusterCA].previous = certificate
	rotating, external := genuine.Clone(), genuine.Clone()
	rotating.authorities[ClusterCA].next = []CA{forged.Signer(ClusterCA)}
	external.authorities[ClusterCA].current = certificate[0]
	for name, s := range map[string]*Secrets{"genuine": genuine, "rotating": rotating, "external": external, "forged": forged} {
		if got := s.Controls(ClusterCA, onHost); got != (name != "forged") {
			t.Errorf("%s: %v", name, got)
		}
	}
}
