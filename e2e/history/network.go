package history

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
)

var (
	nodeUnits  = []string{"kubelet", "flanneld", "containerd", "kube-proxy", "clusterctl-balancer"}
	dnsObjects = []string{"dns-deployment", "dns-service", "dns-config", "dns-account"}
)

// networkDamage has the scripts of the action break-network. Only real hosts run them.
var networkDamage = map[string]string{
	"routes":    "ip route flush dev flannel.1",
	"neighbors": "ip neigh flush dev flannel.1 nud permanent",
	"link":      "ip link set flannel.1 down",
	"bridge":    "ip link delete cni0",
	"subnet":    "rm /run/flannel/subnet.env",
	"rules":     "nft flush table ip kube-proxy",
}

// WithNetworkFaults adds an action that needs real hosts after every third one of a history.
func WithNetworkFaults(seed uint64, actions []string) (out []string) {
	random, l := rand.New(rand.NewPCG(seed, 1)), layoutOf(actions)
	pick := func(from ...string) string { return from[random.IntN(len(from))] }
	for part := range slices.Chunk(actions, 3) {
		damage := "break-network:" + pick(slices.Sorted(maps.Keys(networkDamage))...) + ":" + pick(slices.Concat(l.planes, l.workers)...)
		out = append(append(out, part...), pick(damage, damage, damage, "move:"+pick(Workers...)))
	}
	return out
}

// disturb runs a command on a machine. It fails if the machine is off, or lacks what the command changes.
func (p *Player) disturb(name string, args ...string) {
	if _, err := p.shell(name, args...); err == nil {
		p.changes++
	} else {
		p.T.Log(err)
	}
}

// restart takes UNIT:HOST. It does not wait, because flanneld cannot finish starting without its Node.
func (p *Player) restart(arg string) {
	unit, name, _ := strings.Cut(arg, ":")
	p.disturb(name, "systemctl", "try-restart", unit+".service", "--no-block")
}

// breakNetwork takes KIND:HOST.
func (p *Player) breakNetwork(arg string) {
	kind, name, _ := strings.Cut(arg, ":")
	p.disturb(name, "sh", "-c", networkDamage[kind])
}

// move gives a worker another node address, and updates the spec. Its SSH address stays.
func (p *Player) move(name string) {
	address := p.Address(name).As4()
	address[3] = byte(200 + len(p.Trace))
	to, script := netip.AddrFrom4(address), ""
	if from, moved := p.private[name]; moved {
		script = fmt.Sprintf("ip addr del %s/32 dev eth0; ", from)
	}
	if _, err := p.shell(name, "sh", "-c", fmt.Sprintf("%sip addr add %s/32 dev eth0", script, to)); err == nil {
		p.private[name] = to
		p.changes++
		p.edit(func(*settings) {})
	}
}

// deleteObject deletes a part of cluster DNS, or the Node of a host.
func (p *Player) deleteObject(what string) {
	ctx, options := p.T.Context(), metav1.DeleteOptions{}
	p.eachServer(p.spec.planes, func(_ string, api kubernetes.Interface) {
		var err error
		switch core := api.CoreV1(); what {
		case "dns-deployment":
			err = api.AppsV1().Deployments(metav1.NamespaceSystem).Delete(ctx, "coredns", options)
		case "dns-service":
			err = core.Services(metav1.NamespaceSystem).Delete(ctx, "kube-dns", options)
		case "dns-config":
			err = core.ConfigMaps(metav1.NamespaceSystem).Delete(ctx, "coredns", options)
		case "dns-account":
			err = core.ServiceAccounts(metav1.NamespaceSystem).Delete(ctx, "coredns", options)
		default:
			err = core.Nodes().Delete(ctx, what, options)
		}
		if err == nil {
			p.changes++
		}
	})
}
