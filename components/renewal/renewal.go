// Package renewal has every host renew its certificates with nobody there: for each that it uses there are others in
// store, which a timer puts in place when their time comes. No key of an authority leaves the state for it.
package renewal

import (
	"encoding/json"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"clusterctl/components"
	"clusterctl/components/network"
	"clusterctl/components/optional"
	"clusterctl/components/resource"
	"clusterctl/pki"
)

// Component is the program, its timer and the certificates in store.
type Component struct{}

// Name is the unit's name without suffix.
func (Component) Name() string { return "clusterctl-renewal" }

const (
	// StorePath has the certificates in use and in store, with their keys.
	StorePath = components.PKIDir + "/renewal.json"
	// ReportPath has metrics for Prometheus, written after each run.
	ReportPath = components.StampDir + "/renewal.prom"
)

// The file of certificates in store (components/renewal/build reads the same shape).
type (
	store struct {
		Report       string        `json:"report"`
		Certificates []certificate `json:"certificates"`
	}
	certificate struct {
		Name    string `json:"name"`
		Path    string `json:"path"`
		Address string `json:"address,omitempty"`
		Turns   []turn `json:"turns"`
	}
	turn struct {
		From time.Time `json:"from"`
		PEM  string    `json:"pem"`
	}
)

// Resources gives program, store, service and timer. The program runs when one of the certificates takes its place, after
// each change of the store, and every hour to see that all are in use.
func (c Component) Resources(n components.Node) ([]resource.Resource, error) {
	return c.resources(n, used(n))
}

// Schedule returns the store and the timer for the given certificates of a node. It leaves out the binary and its service.
func Schedule(n components.Node, leaves iter.Seq2[string, pki.Leaf]) ([]resource.Resource, error) {
	all, err := Component{}.resources(n, leaves)
	return slices.DeleteFunc(all, func(r resource.Resource) bool {
		return r.Key().Kind == resource.KindArtifact || strings.HasSuffix(r.Key().Name, ".service")
	}), err
}

func (c Component) resources(n components.Node, leaves iter.Seq2[string, pki.Leaf]) ([]resource.Resource, error) {
	host := n.Host.Name
	program, err := n.Program(c.Name(), "renewal", c.Name())
	if err != nil {
		return nil, err
	}
	file, err := storeOf(n, leaves)
	if err != nil {
		return nil, err
	}
	return append([]resource.Resource{program, file}, components.Timer{
		Name: c.Name(), Description: "Renewal of certificates", Command: components.CommandLine([]string{program.Path, "--config=" + StorePath}),
		Interval: time.Hour, When: "OnActiveSec=5s\nOnUnitInactiveSec=1h\nOnClockChange=yes\nAccuracySec=1s\n" + strings.TrimSuffix(dates(leaves), "\n"),
	}.On(n).Resources(host, file)...), nil
}

// Store is the file of what a node has in store.
func Store(n components.Node) (resource.File, error) { return storeOf(n, used(n)) }

func storeOf(n components.Node, leaves iter.Seq2[string, pki.Leaf]) (resource.File, error) {
	out := store{Report: ReportPath}
	for name, leaf := range leaves {
		place := components.Certificates[name]
		c := certificate{Name: name, Path: place.Path, Address: place.Address(n.Host)}
		for _, l := range append([]pki.Leaf{leaf}, leaf.Next()...) {
			c.Turns = append(c.Turns, turn{From: l.Begin(), PEM: string(l.Bundle().Reveal())})
		}
		out.Certificates = append(out.Certificates, c)
	}
	file, err := components.JSON(n.Host.Name, StorePath, out)
	file.Mode, file.Secret = 0o600, true
	return file, err
}

// Salvage returns the certificates in a host's files. A host that is still joining has no StorePath, and so no successors.
func Salvage(host string, files map[string][]byte) (out []pki.SalvagedLeaf) {
	var in store
	_ = json.Unmarshal(files[StorePath], &in) // The certificates in use replace a missing or damaged file.
	for name, place := range components.Certificates {
		leaf, turns := pki.SalvagedLeaf{Host: host, Name: name}, []turn{{PEM: string(files[place.Path])}}
		if i := slices.IndexFunc(in.Certificates, func(c certificate) bool { return c.Name == name }); i >= 0 {
			turns = in.Certificates[i].Turns
		}
		for _, t := range turns {
			leaf.Bundles = append(leaf.Bundles, pki.NewSecret(t.PEM))
		}
		out = append(out, leaf)
	}
	return out
}

// dates are the lines of a timer for when each certificate takes its place.
func dates(leaves iter.Seq2[string, pki.Leaf]) string {
	var lines []string
	for _, leaf := range leaves {
		for _, next := range leaf.Next() {
			lines = append(lines, next.Begin().UTC().Format("OnCalendar=2006-01-02 15:04:05 UTC\n"))
		}
	}
	slices.Sort(lines)
	return strings.Join(slices.Compact(lines), "")
}

// used gives the certificates of a node by name, in the order of names.
func used(n components.Node) iter.Seq2[string, pki.Leaf] {
	_, off := optional.On(n.Spec, n.Inventory, n.Host)
	unused := optional.Certificates(off, n.Host)
	return func(yield func(string, pki.Leaf) bool) {
		for _, name := range slices.Sorted(maps.Keys(components.Certificates)) {
			if (name == pki.EtcdServer || name == pki.EtcdPeer) && !n.Inventory.RunsEtcd(n.Host) {
				continue // of a member that moves, which is dropped when it has
			}
			if slices.ContainsFunc(unused, func(r pki.Request) bool { return r.Name == name }) || slices.Contains(network.DroppedCertificates(n.Spec.Spec.Network), name) {
				continue // The state keeps it until the run ends.
			}
			if leaf, ok := n.Secrets.Leaf(n.Host.Name, name); ok && !yield(name, leaf) {
				return
			}
		}
	}
}
