package spec

// PlanesSchedulable reports whether the control-plane nodes accept workloads. If the spec does not say, a running cluster
// keeps its value, and a new one depends on whether it has workers.
func (c *Cluster) PlanesSchedulable() bool {
	switch {
	case c.Spec.ControlPlane.Schedulable != nil:
		return *c.Spec.ControlPlane.Schedulable
	case c.PresentSchedulable != nil:
		return *c.PresentSchedulable
	}
	return c.workerCount() == 0
}

// KeepingSchedulable returns the spec for a running cluster whose control-plane nodes have that value.
func (c *Cluster) KeepingSchedulable(present bool) *Cluster {
	out := *c
	out.PresentSchedulable = &present
	return &out
}
