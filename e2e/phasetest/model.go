package phasetest

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/components"
	"clusterctl/components/addon"
	"clusterctl/components/network"
	"clusterctl/components/release"
	"clusterctl/components/resource"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/storage/state"
	"clusterctl/pki"
	"clusterctl/provision/cloud/layout"
	"clusterctl/provision/inventory"
	"clusterctl/provision/local"
	"clusterctl/provision/spec"
	"clusterctl/provision/static"
)

var Noon = time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC)

// SSHSpec is a spec of SSH hosts with addresses of documentation and benchmarking ranges; lines are further ones
// of spec.
func SSHSpec(version string, planes, workers int, lines string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "apiVersion: clusterctl/v1alpha1\nkind: Cluster\nmetadata: {name: dev}\nspec:\n  provider: {ssh: {}}\n")
	if !strings.Contains(lines, "kubernetes:") {
		lines += "  kubernetes: {}\n"
	}
	b.WriteString(strings.Replace(lines, "kubernetes: {", "kubernetes: {version: "+version+", ", 1))
	b.WriteString("  controlPlane:\n    hosts:\n")
	for i := range planes {
		fmt.Fprintf(&b, "      - {name: cp-%d, address: 192.0.2.%d}\n", i+1, 11+i)
	}
	if workers > 0 {
		b.WriteString("  workers:\n  - name: default\n    hosts:\n")
	}
	for i := range workers {
		fmt.Fprintf(&b, "      - {name: worker-%d, address: 198.18.%d.%d}\n", i+1, i/200, 1+i%200)
	}
	return b.String()
}

// Parse reads a spec and gives its hosts.
func Parse(t testing.TB, text string) (*spec.Cluster, inventory.Inventory) {
	t.Helper()
	s, err := spec.Parse("spec.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return s, HostsOf(t, s)
}

func HostsOf(t testing.TB, s *spec.Cluster) inventory.Inventory {
	t.Helper()
	plan := static.Plan
	if s.Spec.Provider.Local != nil {
		plan = local.Plan
	}
	if s.Spec.Provider.Cloud() != nil {
		plan = layout.Planned
	}
	inv, err := plan(s)
	if err != nil {
		t.Fatal(err)
	}
	return inv
}

func NewSecrets(t testing.TB) *pki.Secrets {
	t.Helper()
	secrets, err := pki.New(pki.Options{Cluster: "dev"}, Noon, rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return secrets
}

// ClusterOf gives the cluster value of a spec; certificates that secrets lack are issued.
func ClusterOf(t testing.TB, text string, secrets *pki.Secrets) *cluster.Model {
	t.Helper()
	s, inv := Parse(t, text)
	return ValueOf(t, s, inv, secrets)
}

func ValueOf(t testing.TB, s *spec.Cluster, inv inventory.Inventory, secrets *pki.Secrets) *cluster.Model {
	t.Helper()
	rel, err := release.For(s.Spec.Kubernetes.Version)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := secrets.Ensure(network.Certificates(s, inv), Noon, rand.Reader); err != nil {
		t.Fatal(err)
	}
	id := components.Identity{EtcdToken: secrets.EtcdToken()}
	var members []state.Member
	for _, h := range inv.Members() {
		url := components.URL("https", h.Address.String(), components.EtcdPeerPort)
		members = append(members, state.Member{Name: h.Name, PeerURL: url})
		id.EtcdMembers = append(id.EtcdMembers, components.EtcdMember{Name: h.Name, PeerURL: url})
	}
	id.EtcdClusterID = state.EtcdClusterID(id.EtcdToken, members)
	addons, err := addon.Of(s, len(inv.Nodes()))
	if err != nil {
		t.Fatal(err)
	}
	return &cluster.Model{Desired: cluster.Desired{
		Spec: s, Inventory: inv, Release: rel, Secrets: secrets, Identity: id, Programs: components.Programs{"amd64": binaries(rel)}, Addons: addons,
	}}
}

// binaries is a bundle of a release whose artifacts are made up: their digests follow from name
// and version, and they cannot be read.
func binaries(rel release.Release) map[string]components.Binary {
	out := map[string]components.Binary{}
	for _, c := range rel.Components {
		for _, a := range c.Artifacts {
			sum := resource.Sum([]byte(a.Name + " " + c.Version))
			b := components.Binary{
				Name: a.Name, Version: c.Version, SHA256: sum, Size: int64(len(a.Name)) << 20, Reference: a.Image.Reference,
				Open: func() (io.ReadCloser, error) { return nil, errors.New("a made-up artifact has no bytes") },
			}
			if a.Kind == release.Image {
				b.ImageDigest = "sha256:" + resource.Sum([]byte(sum))
			}
			out[a.Name] = b
		}
	}
	return out
}

// Resolve returns the model of c's desired state and request with a snapshot.
func Resolve(t testing.TB, c *cluster.Model, snapshot cluster.Snapshot) *cluster.Model {
	t.Helper()
	model, err := cluster.Resolve(c.Desired, snapshot, c.Request)
	if err != nil {
		t.Fatal(err)
	}
	return model
}

// ReportsOf returns the reports of hosts that run these versions.
func ReportsOf(running cluster.Versions) map[string]observe.Report {
	out := map[string]observe.Report{}
	for name, versions := range running {
		out[name] = observe.Report{Running: versions}
	}
	return out
}

const (
	OldVersion = "v1.36.8"
	NewVersion = "v1.37.4"
)

var (
	Planes  = []string{"cp-1", "cp-2", "cp-3"}
	Workers = []string{"worker-1", "worker-2"}
	Every   = slices.Concat(Planes, Workers)
)

// Hosts is a spec of control planes and workers by number: cp-1 is at 192.0.2.11.
func Hosts(planes, workers []int) string {
	var b strings.Builder
	b.WriteString("apiVersion: clusterctl/v1alpha1\nkind: Cluster\nmetadata: {name: dev}\nspec:\n  provider: {ssh: {}}\n  kubernetes: {version: v1.37.4}\n  controlPlane:\n    hosts:\n")
	for _, n := range planes {
		fmt.Fprintf(&b, "      - {name: cp-%d, address: 192.0.2.%d}\n", n, 10+n)
	}
	b.WriteString("  workers:\n  - name: default\n    hosts:\n")
	for _, n := range workers {
		fmt.Fprintf(&b, "      - {name: worker-%d, address: 198.18.0.%d}\n", n, n)
	}
	return b.String()
}

// Runs is what runs on a cluster that is as its release says.
func Runs(c *cluster.Model) cluster.Versions {
	out := cluster.Versions{}
	for _, h := range c.Inventory.Hosts {
		out[h.Name] = map[string]string{"kubelet": c.Release.Kubernetes, "kube-proxy": c.Release.Kubernetes}
		if strings.HasPrefix(h.Name, "cp-") {
			for _, unit := range []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler"} {
				out[h.Name][unit] = c.Release.Kubernetes
			}
			out[h.Name]["etcd"] = c.Release.Version("etcd")
		}
	}
	return out
}

// Upgrading is a cluster that runs from, with the facts of its hosts, and whose spec says to.
func Upgrading(t *testing.T, workers int, lines string) (*cluster.Model, resource.Facts) {
	t.Helper()
	secrets := NewSecrets(t)
	before := ClusterOf(t, SSHSpec(OldVersion, 3, workers, lines), secrets)
	facts := Installed(t, before)
	c := &cluster.Model{Desired: ClusterOf(t, SSHSpec(NewVersion, 3, workers, lines), secrets).Desired, Running: Runs(before)}
	for _, h := range c.Inventory.Hosts {
		node := resource.Scheduling{Host: h.Name}
		facts[node.Key()] = resource.Fact{Exists: true, Digest: node.Digest()}
	}
	return c, facts
}
