//go:build soak

package e2e

import "testing"

// commonHarmfulChanges are the part of the catalogue that runs with every seed.
func commonHarmfulChanges() []harmfulChange {
	return []harmfulChange{
		{name: "MountOverEtcd", refused: 3, says: "would hide the cluster's data",
			settings: `units: [{name: var-lib-etcd.mount, content: "[Mount]\nWhat=/srv\nWhere=/var/lib/etcd\nType=none\nOptions=bind\n"}]`},
		{name: "SSHLockout", says: "new SSH login", settings: sshLockout},
		{name: "MissingRuntime", says: "nvidia-container-runtime",
			settings: `containerdDropIns: [{name: gpu, content: "version = 3\n[plugins.'io.containerd.cri.v1.runtime'.containerd.runtimes.runc.options]\nBinaryName = '/usr/bin/nvidia-container-runtime'"}]`},
	}
}

func TestHarmfulChangesStopAtOneHost(t *testing.T) {
	c := newTrialCluster(t, "harm", "10.89.12", 1)
	for _, change := range commonHarmfulChanges() {
		t.Run(change.name, func(t *testing.T) { c.try(t, change) })
	}
}
