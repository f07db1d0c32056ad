package resource

// KindBridge is the kind of a Bridge.
const KindBridge Kind = "bridge"

// Bridge is a host's pod bridge: it is up, has the gateway address of the node's pod CIDR, and has every pod attached.
type Bridge struct{ Host string }

func (b Bridge) Key() Key     { return Key{b.Host, KindBridge, "cni0"} }
func (Bridge) Digest() string { return "attached" }
func (Bridge) Title() string  { return "pod network and restart affected pods" }
func (Bridge) resource()      {}
