package spec

// Zones returns the zones that hosts are distributed over. Only AWS and GCP have zones.
func (p Provider) Zones() []string {
	switch {
	case p.AWS != nil:
		return p.AWS.Zones
	case p.GCP != nil:
		return p.GCP.Zones
	}
	return nil
}

// WithCloud returns a copy of the spec with changed cloud settings. It does not call edit if the provider is not a cloud.
func (c *Cluster) WithCloud(edit func(*CloudSettings)) *Cluster {
	out := *c
	switch p := &out.Spec.Provider; {
	case p.AWS != nil:
		p.AWS = new(*p.AWS)
	case p.GCP != nil:
		p.GCP = new(*p.GCP)
	case p.VSphere != nil:
		p.VSphere = new(*p.VSphere)
	default:
		return &out
	}
	edit(out.Spec.Provider.Cloud())
	return &out
}
