package spec

// FailsBalancerChecks reports whether the API servers would fail every health check of their load balancer.
// The HTTPS health checks of an AWS Network Load Balancer do not support targets that accept only TLS 1.3.
func (c *Cluster) FailsBalancerChecks() bool {
	return c.Spec.Provider.AWS != nil && c.Spec.Kubernetes.APIServerArgs["tls-min-version"] == "VersionTLS13"
}
