package flannel

import (
	"clusterctl/components"
	"clusterctl/components/resource"
)

// bootCleanup removes the CNI plugins' per-pod files at boot, when no pod runs (tmpfiles.d(5)).
//
// The plugins do not sync these files, so a power cut can leave them empty. The flannel plugin then fails every attempt to
// delete the old sandbox, so the pod never starts again, and host-local never releases the pod's address.
func bootCleanup(host string) resource.Resource {
	return components.Public(host, "/etc/tmpfiles.d/clusterctl-cni.conf", []byte(`# Written by clusterctl.
r! /var/lib/cni/flannel/*
r! /var/lib/cni/networks/cbr0/[0-9a-f]*
`))
}
