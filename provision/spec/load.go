package spec

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"net/netip"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"clusterctl/provision/remedy"
)

// MaxSize is the size of the largest spec file that is read, in bytes. A spec of 1,000 hosts has
// a tenth of it.
const MaxSize = 2 << 20

// Load reads, completes and checks the spec file at path. What is wrong in the file comes as one
// *Error with all problems.
func Load(path string) (*Cluster, error) {
	data, err := readFile(path)
	if err != nil {
		return nil, err
	}
	return readDocument(path, data).cluster()
}

func readFile(path string) ([]byte, error) {
	data, err := readText(path, MaxSize)
	if err != nil {
		return nil, &ReadError{err}
	}
	return data, nil
}

// NameIn is the cluster's name in the spec file at path, whatever else is wrong in it; empty: there is none.
func NameIn(path string) string {
	data, err := readFile(path)
	if err != nil {
		return ""
	}
	var c struct{ Metadata struct{ Name string } }
	if root, _ := ParseYAML(data).document(); root != nil {
		_ = root.Decode(&c) // what can be read is read
	}
	return strings.ToLower(c.Metadata.Name)
}

// Parse is Load for bytes that are in memory; name stands for the file in messages. The result
// has defaults filled in and names, versions and addresses in one spelling, and passed every
// check that needs nothing but the file and its bases, which are read relative to name.
func Parse(name string, data []byte) (*Cluster, error) {
	return readDocument(name, data).cluster()
}

func (d *document) cluster() (*Cluster, error) {
	v, err := d.decode()
	if err != nil {
		return nil, err
	}
	return v.c, nil
}

// decode reads, completes and validates the merged spec.
func (d *document) decode() (*validator, error) {
	root, problems := d.root, d.problems
	if root == nil {
		return nil, d.invalid(problems)
	}
	r := newReader()
	r.origin = d.origin
	name := d.layers[len(d.layers)-1].path
	c := &Cluster{File: name, Path: name, Hash: d.hash()}
	r.value(nil, root, reflect.ValueOf(c).Elem(), fieldInfo{})
	c.Origins, c.Warnings = r.origins(name), r.warnings
	problems = append(problems, explainFormat(r.problems, root)...)

	c.normalize()
	c.setDefaults()
	v := &validator{c: c, read: r}
	decoded := len(problems) == 0
	problems = slices.Concat(problems, r.ambiguous, v.validate())
	c.Spec.ControlPlane.CertSANs = withoutRepeats(c.Spec.ControlPlane.CertSANs) // after validation, which reports by index
	if len(problems) > 0 {
		d.locateRemoved(problems, r)
		invalid := d.invalid(problems)
		if decoded {
			invalid.cluster, invalid.emptyScopes = c, r.emptyScopes
		}
		return nil, invalid
	}
	return v, nil
}

// hash returns the SHA-256 of the files, concatenated in the order of merging.
func (d *document) hash() string {
	sum := sha256.New()
	for _, l := range d.layers {
		sum.Write(l.data)
	}
	return hex.EncodeToString(sum.Sum(nil))
}

// Syntax is the parsed form of a YAML or JSON file. Its aliases have no cycle and a bounded size.
type Syntax struct {
	Roots    []*yaml.Node // of the documents before the first problem
	Problems []Problem
}

// ParseYAML parses text that DecodeText accepts.
func ParseYAML(text []byte) (out Syntax) {
	shape := newShapeCheck(maxSpecKeys)
	for root, err := range yamlDocuments(text) {
		if err != nil {
			return Syntax{out.Roots, []Problem{syntaxProblem(err, text)}}
		}
		if shape.measure(root, 1); shape.problems != nil {
			return Syntax{Problems: shape.problems}
		}
		out.Roots = append(out.Roots, root)
	}
	return out
}

// document returns the root of the first document, or nil. Further documents must be empty, as after a trailing separator.
func (s Syntax) document() (*yaml.Node, []Problem) {
	switch {
	case len(s.Roots) == 0 && s.Problems != nil:
		return nil, s.Problems
	case len(s.Roots) == 0:
		return nil, []Problem{emptyFile(1)}
	case isNull(s.Roots[0]):
		return nil, []Problem{emptyFile(max(s.Roots[0].Line, 1))}
	}
	for _, next := range s.Roots[1:] {
		if !isNull(next) {
			return s.Roots[0], []Problem{{Line: next.Line, Column: next.Column,
				Message:    "a spec file must contain only one YAML document",
				Suggestion: remedy.Do("put each cluster in its own file")}}
		}
	}
	return s.Roots[0], s.Problems
}

func emptyFile(line int) Problem {
	return Problem{Line: line, Message: "the file contains no cluster spec",
		Suggestion: remedy.Do("generate a starter spec").Run("clusterctl", "spec", "init", "FILE")}
}

func isNull(n *yaml.Node) bool {
	return n.Kind == 0 || n.Kind == yaml.ScalarNode && n.ShortTag() == "!!null"
}

// syntaxProblem takes the line out of the YAML parser's message, the only place it is in. The
// message about an unknown anchor has none: it is the line that names the alias first.
func syntaxProblem(err error, data []byte) Problem {
	text := strings.TrimPrefix(err.Error(), "yaml: ")
	line := 1
	if m := regexp.MustCompile(`^line (\d+): `).FindStringSubmatch(text); m != nil {
		line, _ = strconv.Atoi(m[1])
		text = text[len(m[0]):]
	} else if m := regexp.MustCompile(`^unknown anchor '(.*)'`).FindStringSubmatch(text); m != nil {
		before, _, _ := bytes.Cut(data, []byte("*"+m[1]))
		return Problem{Line: bytes.Count(before, []byte("\n")) + 1, Message: "invalid YAML: an alias refers to an unknown anchor",
			Suggestion: remedy.Do("quote a value that starts with an asterisk")} // The name may be a password.
	}
	return Problem{Line: line, Message: "invalid YAML: " + text}
}

// normalize brings what can be spelled in several ways into one spelling, once, so that nothing
// after it compares spellings: versions, host names and addresses. What it cannot read it leaves
// as it is for validation to report.
func (c *Cluster) normalize() {
	for i, p := range c.Spec.Workers {
		c.Spec.Workers[i].KubernetesVersion = normalVersion(p.KubernetesVersion)
	}
	k := &c.Spec.Kubernetes
	k.Version = normalVersion(k.Version)
	c.Metadata.Name = strings.ToLower(c.Metadata.Name)
	for i, name := range c.Spec.Peers {
		c.Spec.Peers[i] = strings.ToLower(name)
	}

	if l := c.Spec.Provider.Local; l != nil {
		l.Subnet = normalList(l.Subnet, normalPrefix)
	}
	if a := c.Spec.Provider.AWS; a != nil {
		a.Network.CIDR = normalPrefix(a.Network.CIDR)
	}
	if s := c.Spec.Provider.SSH; s != nil && s.Bastion != nil {
		s.Bastion.Address = normalAddress(s.Bastion.Address)
	}
	if s := c.Spec.Provider.VSphere; s != nil && strings.HasSuffix(s.Server, ".") { // existing stacks keep their spelling
		s.Server = normalDNSName(s.Server)
	}
	normalizeZones(c.Spec.Addons.DNS.Zones)
	n := &c.Spec.Network
	n.ClusterDomain = normalDNSName(n.ClusterDomain)
	n.PodCIDR, n.ServiceCIDR = normalList(n.PodCIDR, normalPrefix), normalList(n.ServiceCIDR, normalPrefix)
	for i, s := range n.UpstreamDNS {
		n.UpstreamDNS[i] = normalAddress(s)
	}
	cp := &c.Spec.ControlPlane
	for i, s := range cp.CertSANs {
		cp.CertSANs[i] = normalAddress(s)
	}
	c.normalizeHostConfigs()
	normalizeHosts(cp.Hosts)
	normalizeHosts(c.Spec.Etcd.Hosts)
	for i := range c.Spec.Workers {
		pool := &c.Spec.Workers[i]
		pool.Name = strings.ToLower(pool.Name)
		normalizeHosts(pool.Hosts)
	}
}

func normalizeHosts(hosts []Host) {
	for i := range hosts {
		h := &hosts[i]
		h.Name = strings.ToLower(h.Name)
		h.Address = normalAddress(h.Address)
		h.PrivateAddress = normalList(h.PrivateAddress, normalAddress)
		if h.Bastion != nil {
			h.Bastion.Address = normalAddress(h.Bastion.Address)
		}
	}
}

// versionPattern is a semantic version without build metadata (semver.org, 2.0.0, item 2 and 9).
const versionPattern = `^v?((0|[1-9]\d*)\.(0|[1-9]\d*)\.(0|[1-9]\d*)(-[0-9A-Za-z-]+(\.[0-9A-Za-z-]+)*)?)$`

// normalVersion gives x.y.z one leading v and leaves anything else alone.
func normalVersion(s string) string {
	if m := regexp.MustCompile(versionPattern).FindStringSubmatch(s); m != nil {
		return "v" + m[1]
	}
	return s
}

// normalAddress gives an IP address its canonical text (RFC 5952) and a name small letters.
func normalAddress(s string) string {
	if a, err := netip.ParseAddr(s); err == nil {
		return a.String()
	}
	return normalDNSName(s)
}

// normalPrefix gives the addresses of a range their canonical text; host bits stay.
func normalPrefix(s string) string {
	if p, err := netip.ParsePrefix(s); err == nil {
		return p.String()
	}
	return s
}

// Beside returns a path that the spec names as this process opens it: relative ones begin where the spec is. One that begins
// with ~ is for who knows the user, and none stays none.
func (c *Cluster) Beside(path string) string {
	if path == "" || path[0] == '~' || filepath.IsAbs(path) {
		return path
	}
	return JoinPath(filepath.Dir(c.File), path)
}
