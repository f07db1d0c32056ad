package kubeadm

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"path"
	"reflect"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"clusterctl/components"
	"clusterctl/components/adoption"
	"clusterctl/components/release"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/report/finding"
	"clusterctl/pki"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// Check is the check name of the translation's findings.
const Check = "kubeadm"

// Options are the parts of the spec that the cluster does not determine.
type Options struct {
	Name string // of the cluster
	Dir  string // for the files that the spec references, relative to it
	SSH  spec.SSHSettings
	Now  time.Time
}

// Result is a kubeadm cluster as a spec.
type Result struct {
	Text  []byte
	Files map[string][]byte // that Text references, by path relative to it; some are secret
	// Findings are what the translation cannot express: blockers as errors, and the rest as warnings.
	Findings []finding.Finding
	// Changes are the Differences between the cluster and Text.
	Changes []finding.Finding
	Import  cluster.Import

	read           *Cluster
	spec           *spec.Cluster // Text with its defaults; nil if it is invalid
	guessedPodCIDR bool
	externalCloud  bool
	hasKeys        bool
}

// translation collects a Result. It works on one control-plane host at a time.
type translation struct {
	Result
	Options
	cluster *Cluster
	out     spec.Spec
}

// Translate returns the spec that keeps the cluster's behavior. It does no I/O.
func Translate(c *Cluster, options Options) (Result, error) {
	t := newTranslation(c, options)
	t.checkHosts()
	t.checkVersions()
	t.controlPlane(c.Machines[0])
	t.compareControlPlanes()
	earlier := len(t.Findings)
	t.certificates()
	t.hasKeys = finding.Verdict(t.Findings[earlier:]) == nil
	t.network()
	t.nodes()
	t.out.Provider.SSH = &spec.SSHProvider{SSHSettings: options.SSH}
	t.Import.Record.Since = options.Now.UTC()

	var err error
	if t.Text, err = Render(&spec.Cluster{APIVersion: spec.APIVersion, Kind: spec.Kind, Metadata: spec.Metadata{Name: options.Name}, Spec: t.out}); err != nil {
		return Result{}, err
	}
	t.spec, err = spec.Parse("", t.Text)
	if invalid, ok := errors.AsType[*spec.Error](err); ok {
		for _, p := range invalid.Problems {
			t.block(nil, remedy.Do("change this setting in the kubeadm cluster, then import it again"), "the cluster needs a value that the spec does not accept: %s: %s", p.Field, p.Message)
		}
		return t.Result, nil
	}
	if err != nil || c.APIError != nil {
		return t.Result, err
	}
	t.checkNodeRanges(t.spec.Spec.Network)
	nodes, err := t.specNodes(t.spec, t.Now)
	if err == nil {
		t.Changes, err = t.Differences(nodes)
	}
	return t.Result, err
}

// specNodes returns the nodes of a spec that references Files, as an adoption would configure them. Their keys are not used.
func (r Result) specNodes(c *spec.Cluster, now time.Time) (nodes []components.Node, err error) {
	secrets, err := pki.New(pki.Options{Cluster: c.Metadata.Name}, now, rand.Reader)
	if err != nil {
		return nil, err
	}
	texts, inv := components.Texts{}, specInventory(c)
	for name, content := range r.Files {
		texts[spec.Elsewhere{Path: name}] = content
	}
	for _, h := range inv.Hosts {
		if m := r.read.machine(h.Name); m != nil {
			nodes = append(nodes, components.Node{Spec: c, Inventory: inv, Host: h, Facts: m.Facts, Format: release.AdoptedFormat(), Secrets: secrets, Texts: texts})
		}
	}
	return nodes, nil
}

func newTranslation(c *Cluster, options Options) *translation {
	return &translation{Result: Result{Files: map[string][]byte{}, read: c}, Options: options, cluster: c}
}

// block reports something that prevents the adoption. The machine is nil for the whole cluster.
func (t *translation) block(m *Machine, do remedy.Steps, format string, args ...any) {
	t.report(m, finding.Finding{Severity: finding.SeverityError, Message: fmt.Sprintf(format, args...), Remedy: do})
}

// warn reports a setting that is not carried over.
func (t *translation) warn(m *Machine, do remedy.Steps, format string, args ...any) {
	t.report(m, finding.Finding{Severity: finding.SeverityWarning, Message: fmt.Sprintf(format, args...), Remedy: do})
}

func (t *translation) report(m *Machine, f finding.Finding) {
	if f.Check = Check; m != nil {
		f.Host = m.Node.Name
	}
	if !slices.ContainsFunc(t.Findings, f.Equal) {
		t.Findings = append(t.Findings, f)
	}
}

// save adds a file for the spec to reference, and returns its path.
func (t *translation) save(name string, content []byte) string {
	name = path.Join(t.Dir, path.Clean("/"+name)) // Parts of the name come from hosts.
	t.Files[name] = content
	return name
}

// machines returns the hosts that were read.
func (t *translation) machines() []*Machine {
	return slices.DeleteFunc(slices.Clone(t.cluster.Machines), func(m *Machine) bool { return m.Err != nil })
}

func (t *translation) controlPlanes() []*Machine {
	return slices.DeleteFunc(t.machines(), func(m *Machine) bool { return !m.isControlPlane() })
}

// checkHosts requires a healthy cluster, all of whose hosts were read.
func (t *translation) checkHosts() {
	var repair = remedy.Do("repair the cluster first, and delete the Nodes of machines that no longer exist")
	if err := t.cluster.APIError; err != nil {
		t.block(nil, repair, "the Kubernetes API is unavailable, so only one host was read: %v", err)
		return
	}
	for _, p := range t.cluster.Components {
		if !kube.PodReady(&p) && adoption.Manifest(p.Labels["component"]) != "" {
			t.block(nil, remedy.Do("repair the component first").Then("its log names any flag that it does not accept"), "pod %s/%s is not ready", p.Namespace, p.Name)
		}
	}
	for _, m := range t.cluster.Machines {
		if err := kube.NodeReady(&m.Node); err != nil {
			t.block(m, repair, "the node is not Ready: %v", err)
		}
		switch {
		case m.Node.Status.NodeInfo.OperatingSystem == "windows":
			t.block(m, remedy.Do("remove the Windows nodes from the cluster"), "clusterctl manages only Linux nodes")
		case m.Err != nil:
			t.block(m, remedy.Do("give this node an address and SSH settings in the spec that allow a root login or sudo"), "cannot read the host: %v", m.Err)
		case m.nodeName() != m.Node.Name:
			t.block(m, remedy.Do("correct the host's address in the spec"), "the machine at %s is node %s", m.Address, m.nodeName())
		case m.has("/opt/clusterctl") || m.has("/var/lib/clusterctl"):
			t.block(m, remedy.Do("if the host is not part of another cluster, delete the directories \"/opt/clusterctl\" and \"/var/lib/clusterctl\""), "the host has files of clusterctl")
		case m.APIError != nil:
			t.block(m, repair, "the API server is not ready: %v", m.APIError)
		}
	}
}

// address is the host's address in the cluster.
func (m *Machine) address() string {
	return cmp.Or(NodeAddress(m.Node, corev1.NodeInternalIP), m.pod(apiServer).flags["advertise-address"])
}

// specHost returns the host's entry in the spec, without labels.
func (m *Machine) specHost(dualStack bool) spec.Host {
	private := m.address()
	for _, a := range m.Node.Status.Addresses {
		first, _ := netip.ParseAddr(private)
		if other, err := netip.ParseAddr(a.Address); dualStack && a.Type == corev1.NodeInternalIP && err == nil && first.IsValid() && other.Is4() != first.Is4() {
			private += "," + a.Address
		}
	}
	h := spec.Host{Name: m.Node.Name, Address: cmp.Or(m.Address, m.address())}
	if private != h.Address {
		h.PrivateAddress = private
	}
	return h
}

// compareControlPlanes requires every control-plane host to translate like the first one.
func (t *translation) compareControlPlanes() {
	for _, m := range t.controlPlanes()[1:] {
		other := newTranslation(t.cluster, t.Options)
		other.out.Kubernetes.Version = t.out.Kubernetes.Version
		other.controlPlane(m)
		for _, f := range other.Findings {
			t.report(nil, f)
		}
		different := differences(flatten(t.out), flatten(other.out))
		for _, name := range slices.Sorted(maps.Keys(t.Files)) {
			if content, ok := other.Files[name]; ok && string(content) != string(t.Files[name]) && !isClientCertificate(name) {
				different = append(different, path.Base(name))
			}
		}
		if !reflect.DeepEqual(t.Import.Keys.Encryption, other.Import.Keys.Encryption) {
			different = append(different, "the encryption keys")
		}
		for _, name := range different {
			t.block(m, remedy.Do("make the manifests and their files the same on all control-plane hosts"), "this host and %s differ in %s", t.cluster.Machines[0].Node.Name, name)
		}
	}
}
