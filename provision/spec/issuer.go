package spec

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// ServiceAccountIssuer configures the issuer of service account tokens, for IRSA and workload identity federation.
type ServiceAccountIssuer struct {
	// Issuer of new tokens: the HTTPS URL at which you publish the OIDC discovery document. Default: the in-cluster issuer, whose tokens are always accepted.
	URL string `json:"url,omitempty"`
	// Public URL of the signing keys. Default: /openid/v1/jwks below url.
	JWKSURI string `json:"jwksURI,omitempty"`
	// Other issuers whose tokens are accepted, such as the previous url.
	Accepted []string `json:"accepted,omitempty"`
}

// KeysURL is the jwks_uri of the discovery document. If it is empty, the API server uses its own address.
func (i ServiceAccountIssuer) KeysURL() string {
	if i.JWKSURI != "" || i.URL == "" {
		return i.JWKSURI
	}
	return strings.TrimSuffix(i.URL, "/") + "/openid/v1/jwks"
}

// ServiceAccountIssuers lists the issuers that API servers accept. New tokens have the first one.
func (c *Cluster) ServiceAccountIssuers() []string {
	custom := c.Spec.Kubernetes.ServiceAccountIssuer
	var out []string
	for _, issuer := range append([]string{custom.URL, c.ServiceAccountIssuer()}, custom.Accepted...) {
		if issuer != "" && !slices.Contains(out, issuer) {
			out = append(out, issuer)
		}
	}
	return out
}

func (v *validator) checkServiceAccountIssuer() {
	path, i := at("kubernetes", "serviceAccountIssuer"), v.c.Spec.Kubernetes.ServiceAccountIssuer
	check := func(path *field.Path, url string) {
		if v.isSet(path) {
			v.checkURL(path, url, "https")
		}
	}
	check(path.Child("url"), i.URL)
	check(path.Child("jwksURI"), i.JWKSURI)
	for n, url := range i.Accepted {
		check(path.Child("accepted").Index(n), url)
	}
	// The cluster domain of a running API server is read from the first issuer with this prefix.
	if strings.HasPrefix(i.URL, IssuerPrefix) && i.URL != v.c.ServiceAccountIssuer() {
		v.add(path.Child("url"), `must not start with "`+IssuerPrefix+`", which is reserved for the in-cluster issuer`, nil)
	}
}
