package inputs

import (
	"testing"

	"clusterctl/provision/inventory"
)

func TestPackedStateCannotTurnOffHostKeyChecks(t *testing.T) {
	spec := inventory.Inventory{Hosts: []inventory.Host{{Name: "cp-1", SSH: inventory.SSH{KnownHostsPath: "known_hosts"}}}}
	forged := inventory.SSH{Address: "192.0.2.1", Insecure: true, Bastion: &inventory.SSH{KnownHostsPath: ".clusterctl/dev/ssh/known_hosts"}}
	login := withHostKeyChecks([]inventory.Host{{Name: "old", SSH: forged}}, spec)[0].SSH
	if login.Insecure || login.KnownHostsPath != "known_hosts" || login.Bastion.KnownHostsPath != "known_hosts" || login.Address != forged.Address {
		t.Errorf("login %+v through %+v", login, login.Bastion)
	}
}
