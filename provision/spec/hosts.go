package spec

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v3"
	"k8s.io/apimachinery/pkg/api/validate/content"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"clusterctl/provision/remedy"
)

// ControlPlanePool and EtcdPool are what stands for the pool in the names of control planes and of hosts for etcd that
// the provider makes; no worker pool may have such a name beside them.
const (
	ControlPlanePool = "cp"
	EtcdPool         = "etcd"
)

// HostName is the name of the n-th host (from 1) of a pool that the provider makes, such as
// dev-default-1.
func (c *Cluster) HostName(pool string, n int) string {
	return fmt.Sprintf("%s-%s-%d", c.Metadata.Name, pool, n)
}

// ClusterAddress is THE address that the host's cluster traffic uses: its private address, else
// its SSH address. It is invalid when that is a name, which only the provider can look up.
func (h Host) ClusterAddress() netip.Addr {
	text, _, _ := strings.Cut(h.PrivateAddress, ",")
	if h.PrivateAddress == "" {
		text = h.Address
	}
	a, err := netip.ParseAddr(text)
	if err != nil {
		return netip.Addr{}
	}
	return a
}

// hosts gives every host that the spec lists with its path: control planes, those of etcd, workers.
func (c *Cluster) hosts() iter.Seq2[*Host, *field.Path] {
	return func(yield func(*Host, *field.Path) bool) {
		root := field.NewPath("spec")
		for i := range c.Spec.ControlPlane.Hosts {
			if !yield(&c.Spec.ControlPlane.Hosts[i], root.Child("controlPlane", "hosts").Index(i)) {
				return
			}
		}
		for i := range c.Spec.Etcd.Hosts {
			if !yield(&c.Spec.Etcd.Hosts[i], root.Child("etcd", "hosts").Index(i)) {
				return
			}
		}
		for w := range c.Spec.Workers {
			hosts := c.Spec.Workers[w].Hosts
			for i := range hosts {
				if !yield(&hosts[i], root.Child("workers").Index(w).Child("hosts").Index(i)) {
					return
				}
			}
		}
	}
}

// maxHosts is the largest number of nodes that Kubernetes supports.
const maxHosts = 5000

func (v *validator) checkHostCount() {
	if n := v.c.hostCount(); n > maxHosts {
		v.add(at("workers"), fmt.Sprintf("the cluster has %d hosts, and the limit is %d", n, maxHosts), remedy.Do("divide the hosts among several clusters"))
	}
}

// workerCount is how many workers there will be.
func (c *Cluster) workerCount() int {
	n := 0
	for _, pool := range c.Spec.Workers {
		n += max(pool.Replicas, 0) + len(pool.Hosts)
	}
	return n
}

// nodeCount is how many hosts there will be that run pods.
func (c *Cluster) nodeCount() int {
	return max(c.Spec.ControlPlane.Replicas, 0) + len(c.Spec.ControlPlane.Hosts) + c.workerCount()
}

// hostCount is how many hosts there will be.
func (c *Cluster) hostCount() int {
	return c.nodeCount() + max(c.Spec.Etcd.Replicas, 0) + len(c.Spec.Etcd.Hosts)
}

// entry is one key of a mapping with its value.
type entry struct {
	name       string
	key, value *yaml.Node
}

// entries lists a mapping's keys in the file's order, with those that merge keys (<<) bring in
// after the mapping's own. A key of the mapping itself wins over a merged one, and an earlier
// merged mapping over a later one, as the YAML merge type says. Duplicates are reported, with the
// path that at gives a name, and omitted.
func (r *reader) entries(path *field.Path, n *yaml.Node, at func(string) *field.Path) []entry {
	var out []entry
	var merged []*yaml.Node
	seen := map[string]*yaml.Node{}
	for i := 0; i+1 < len(n.Content); i += 2 {
		key, value := followAlias(n.Content[i]), n.Content[i+1]
		if key.Kind != yaml.ScalarNode || isNull(key) || key.Value == "" {
			r.report(path, r.position(n.Content[i]), "invalid YAML key: expected a name, found "+describe(key), nil)
			continue
		}
		if key.ShortTag() == "!!merge" {
			merged = append(merged, value)
			continue
		}
		if first, ok := seen[key.Value]; ok {
			r.report(at(key.Value), r.position(key),
				fmt.Sprintf("is set twice, first on line %d", first.Line), remedy.Do("keep one of them"))
			continue
		}
		seen[key.Value] = key
		out = append(out, entry{key.Value, key, value})
	}
	for _, m := range merged {
		for _, e := range r.mergedEntries(path, m, at) {
			if seen[e.name] == nil {
				seen[e.name] = e.key
				out = append(out, e)
			}
		}
	}
	return out
}

// mergedEntries lists what the value of a merge key brings in: a mapping or a list of mappings.
func (r *reader) mergedEntries(path *field.Path, n *yaml.Node, at func(string) *field.Path) []entry {
	place := r.position(n)
	switch n = followAlias(n); n.Kind {
	case yaml.MappingNode:
		return r.entries(path, n, at)
	case yaml.SequenceNode:
		var out []entry
		for _, item := range n.Content {
			if item.Kind == yaml.SequenceNode {
				r.report(path, r.position(item), "the list after a merge key (<<) must contain only mappings, found a nested list", nil)
				continue
			}
			out = append(out, r.mergedEntries(path, item, at)...)
		}
		return out
	}
	r.report(path, place, "the value of a merge key (<<) must be a mapping, found "+describe(n), nil)
	return nil
}

// Ports are one port or several in a row.
type Ports struct {
	Protocol    string // tcp or udp
	First, Last int
}

// String writes them as ParsePorts reads them.
func (p Ports) String() string {
	if p.First == p.Last {
		return fmt.Sprintf("%s/%d", p.Protocol, p.First)
	}
	return fmt.Sprintf("%s/%d-%d", p.Protocol, p.First, p.Last)
}

// ParsePorts reads udp/4789 or tcp/4240-4245.
func ParsePorts(text string) (Ports, error) {
	protocol, ports, _ := strings.Cut(text, "/")
	first, last, several := strings.Cut(ports, "-")
	if !several {
		last = first
	}
	from, err := strconv.ParseUint(first, 10, 16)
	to, err2 := strconv.ParseUint(last, 10, 16)
	if protocol != "tcp" && protocol != "udp" || err != nil || err2 != nil || from == 0 || to < from {
		return Ports{}, fmt.Errorf("must be tcp/PORT or udp/PORT, where PORT is a number or a range, got %q", text)
	}
	return Ports{protocol, int(from), int(to)}, nil
}

// checkPodNetworkPorts checks the ports of a pod network that somebody else installs.
func (v *validator) checkPodNetworkPorts(path *field.Path, ports []string) {
	if len(ports) > 0 && v.c.Spec.Network.CNI != "none" {
		v.add(path, "applies only if you install your own CNI; the port for "+v.c.Spec.Network.CNI+" is opened automatically", remedy.Do("remove this field, or set spec.network.cni: none"))
	}
	for i, text := range ports {
		if _, err := ParsePorts(text); err != nil {
			v.add(path.Index(i), err.Error(), remedy.Do("use a value such as udp/4789"))
		}
	}
}

// checkNodes checks labels and taints as kube-apiserver will.
func (v *validator) checkNodes() {
	for i, pool := range v.c.Spec.Workers {
		path := at("workers").Index(i)
		v.checkLabels(path.Child("labels"), pool.Labels)
		v.checkTaints(path.Child("taints"), pool.Taints)
	}
	for h, path := range v.c.hosts() {
		v.checkLabels(path.Child("labels"), h.Labels)
	}
}

func (v *validator) checkLabels(path *field.Path, labels map[string]string) {
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		for _, message := range content.IsLabelKey(key) {
			v.add(path.Key(key), "label key: "+message, nil)
		}
		for _, message := range content.IsLabelValue(labels[key]) {
			v.add(path.Key(key), "label value: "+message, nil)
		}
	}
}

// checkTaints also refuses a taint that is there twice: a node has one of each key and effect.
func (v *validator) checkTaints(path *field.Path, taints []Taint) {
	seen := v.distinct()
	for i, t := range taints {
		p := path.Index(i)
		if t.Key == "" {
			continue
		}
		for _, message := range content.IsLabelKey(t.Key) {
			v.add(p.Child("key"), "taint key: "+message, nil)
		}
		for _, message := range content.IsLabelValue(t.Value) {
			v.add(p.Child("value"), "taint value: "+message, nil)
		}
		seen.add(fmt.Sprintf("%s:%s", t.Key, t.Effect), p, "the taint %s")
	}
}

// checkSSH checks how hosts are reached. Two hosts may share an address with different ports or
// behind different bastions, but not all three.
func (v *validator) checkSSH() {
	if shared := v.c.Spec.Provider.SSH; shared != nil {
		v.checkSettings(at("provider", "ssh"), shared.SSHSettings)
	}
	targets := v.distinct()
	for h, path := range v.c.hosts() {
		v.checkHostField(path.Child("address"), h.Address)
		v.checkSettings(path, h.SSHSettings)
		if h.Address != "" {
			targets.add(sshTarget(h), path.Child("address"), "the SSH address %s")
		}
	}
}

// sshTarget is what an SSH connection to the host goes to.
func sshTarget(h *Host) string {
	target := net.JoinHostPort(h.Address, strconv.Itoa(cmp.Or(h.Port, DefaultSSHPort)))
	if b := h.Bastion; b != nil {
		target += " via " + net.JoinHostPort(b.Address, strconv.Itoa(cmp.Or(b.Port, DefaultSSHPort)))
	}
	return target
}

// checkSettings checks what the file sets at path itself: inherited settings are reported once,
// where they are written.
func (v *validator) checkSettings(path *field.Path, s SSHSettings) {
	v.checkUser(path.Child("user"), s.User)
	if s.ProxyCommand == nil || len(s.ProxyCommand) > 0 { // An empty list means a direct connection.
		v.checkProxyCommand(path.Child("proxyCommand"), s.ProxyCommand)
	}
	if b := s.Bastion; b != nil && v.isSet(path.Child("bastion")) {
		if len(s.ProxyCommand) > 0 {
			v.add(path.Child("proxyCommand"), "cannot be used with bastion", nil)
		}
		v.checkUser(path.Child("bastion", "user"), b.User)
		v.checkHostField(path.Child("bastion", "address"), b.Address)
	}
}

func (v *validator) checkUser(path *field.Path, user string) {
	bad := func(r rune) bool { return unicode.IsSpace(r) || r == ':' || r == '@' }
	if v.isSet(path) && (strings.HasPrefix(user, "-") || strings.ContainsFunc(user, bad)) {
		v.add(path, fmt.Sprintf("must be a user name, got %q", user), nil)
	}
}

// checkHostField checks what SSH connects to: a host name, a name in ~/.ssh/config, which may have underscores, or an IP
// address without port.
func (v *validator) checkHostField(path *field.Path, text string) {
	if text == "" || strings.Contains(text, "_") && checkHostname(strings.ReplaceAll(text, "_", "x")) == nil {
		return
	}
	err := checkHostname(text)
	if err == nil {
		return
	}
	var suggestion remedy.Steps
	if host, port, e := splitPort(text); e == nil && checkHostname(host) == nil {
		suggestion = remedy.Do("set this field to %s and set port: %d", host, port)
	}
	v.add(path, err.Error(), suggestion)
}
