package cluster

import (
	"clusterctl/components/linux"
	"clusterctl/pki"
	"clusterctl/provision/inventory"
)

// Salvage is what the hosts know about a cluster whose state is lost.
type Salvage struct {
	Keys     pki.Salvage
	Identity linux.IdentityFile
	Adopted  bool     // the cluster came from kubeadm
	Notes    []string // what could not be recovered

	Uncleaned []inventory.Host // see state.Identity
	// MayHaveData names the etcd hosts that the spec lacks, if no etcd data was found on its own hosts.
	MayHaveData []string
}
