package access

import "clusterctl/provision/host"

// At is host.At.
func At(name string, err error) error { return host.At(name, err) }
