package cloud

// readKeys gives the program the stored service account keys. If the state has none, the published keys stay as they are.
func (p *Provider) readKeys(k *known) (err error) {
	if k.cluster.Spec.Spec.Provider.WorkloadIdentity() != nil && p.opts.ServiceAccountKeys != nil {
		k.cluster.KeySet, err = p.opts.ServiceAccountKeys()
	}
	return err
}

// identityProvider returns the cloud's full name of the OIDC provider, or "" if there is none.
func (k known) identityProvider() string {
	for _, t := range k.state.Things {
		if t.Type == k.kind.oidcType {
			return textOf(k.kind.oidcName)(t.Outputs)
		}
	}
	return ""
}
