package pki

import "cmp"

var titles = map[Material]string{
	Material(ClusterCA):    "cluster CA",
	Material(EtcdCA):       "etcd CA",
	Material(FrontProxyCA): "front proxy CA",
	ServiceAccountKeys:     "service account key",
	EncryptionKeys:         "encryption key",
	Leaves:                 "certificates",
}

// Title returns the name to use in messages. The value itself is stored and appears in JSON output.
func (m Material) Title() string { return cmp.Or(titles[m], string(m)) }

// Title returns the name to use in messages.
func (a Authority) Title() string { return Material(a).Title() }
