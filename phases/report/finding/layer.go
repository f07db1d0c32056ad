package finding

import (
	"errors"

	"clusterctl/provision/remedy"
)

// Layer is the part of a cluster that a finding is about. Package advice has the dependencies between the layers.
type Layer int

// Values of Layer, from the bottom up. A finding without a layer is neither a cause nor an effect of another.
const (
	NoLayer Layer = iota
	Access
	Host
	Disk
	Network
	Etcd
	API
	Node
	Config // the differences from the spec
	Addons
	Workloads
)

// Scope says what a finding can explain, and what can explain it.
type Scope struct {
	Layer Layer
	// Symptom is set if the finding says that something does not work, but not why.
	Symptom bool
	// Latent is set for a warning that becomes the cause if pods on its host are unreachable.
	Latent bool
	// Peer is another host whose failure would cause the finding, or AnyControlPlane.
	Peer string
	// Namespace has pods whose failure would cause the finding.
	Namespace string
	// Class is the same for findings that have one cause, although their messages differ. It may be empty.
	Class string
}

// AnyControlPlane stands for every control-plane and etcd host.
const AnyControlPlane = "*"

// SymptomOf returns the scope of a symptom.
func SymptomOf(layer Layer) Scope { return Scope{Layer: layer, Symptom: true} }

// With returns the finding with a repair, which may be nil. Further advice follows it in the remedy.
func (f Finding) With(r *remedy.Repair, more ...remedy.Steps) Finding {
	f.Repair, f.Remedy = r, remedy.Join(append([]remedy.Steps{r.Steps()}, more...)...)
	return f
}

// WithError appends the cause of an error to the message, and takes over its remedy.
func (f Finding) WithError(err error) Finding {
	problem := remedy.Explain(err).Merge()
	f.Message, f.Remedy = f.Message+problem.Cause, problem.Steps.Or(f.Remedy)
	if advice, ok := errors.AsType[*remedy.Error](err); ok {
		f.Repair = advice.Repair
	}
	return f
}
