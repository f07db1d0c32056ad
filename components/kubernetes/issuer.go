package kubernetes

import "clusterctl/provision/spec"

// issuerArgs are the API server's arguments that follow the first --service-account-issuer. The audiences default to
// all issuers, so tokens of a previous issuer stay valid.
func issuerArgs(s *spec.Cluster) []string {
	var out []string
	for _, issuer := range s.ServiceAccountIssuers()[1:] {
		out = append(out, "--service-account-issuer="+issuer)
	}
	if url := s.Spec.Kubernetes.ServiceAccountIssuer.KeysURL(); url != "" {
		out = append(out, "--service-account-jwks-uri="+url)
	}
	return out
}
