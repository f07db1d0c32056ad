package spec

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/validation/path"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"clusterctl/provision/remedy"
)

// Authentication configures OIDC and webhook authentication.
type Authentication struct {
	// OIDC (JWT) authenticators, in the format of Kubernetes' AuthenticationConfiguration. User and group names that start with "system:" are rejected.
	JWT []JWT `json:"jwt,omitempty"`
	// TokenReview webhook that validates bearer tokens no other authenticator accepts.
	Webhook *TokenWebhook `json:"webhook,omitempty"`
	// Paths that accept requests without credentials: health (/livez, /readyz and /healthz) or all. RBAC decides what anonymous users may do. Default health.
	Anonymous string `json:"anonymous,omitempty" jsonschema:"enum=health,enum=all,default=health"`
}

// JWT is an OIDC authenticator.
type JWT struct {
	// OIDC provider that issues the tokens.
	Issuer Issuer `json:"issuer"`
	// Additional rules that the token's claims must satisfy.
	ClaimValidationRules []ClaimRule `json:"claimValidationRules,omitempty"`
	// Mapping from claims to user attributes.
	ClaimMappings ClaimMappings `json:"claimMappings"`
	// Rules that the mapped user must satisfy.
	UserValidationRules []UserRule `json:"userValidationRules,omitempty"`
}

// Issuer is an OpenID provider.
type Issuer struct {
	// Issuer URL. Must match the "iss" claim. Discovery uses .well-known/openid-configuration under this URL.
	URL string `json:"url" jsonschema:"pattern=^https://[^ ?#]+$"`
	// Overrides the URL of the discovery document.
	DiscoveryURL string `json:"discoveryURL,omitempty" jsonschema:"pattern=^https://[^ ?#]+$"`
	// Accepted audiences (client IDs).
	Audiences []string `json:"audiences"`
	// MatchAny accepts a token for any listed audience. This is also the default behavior.
	AudienceMatchPolicy string `json:"audienceMatchPolicy,omitempty" jsonschema:"enum=MatchAny"`
	// PEM CA certificates that verify the issuer. Default: the trust store of the control-plane hosts.
	CertificateAuthority string `json:"certificateAuthority,omitempty" jsonschema:"format=multiline"`
	// File to read certificateAuthority from. Relative to the spec file.
	CAPath string `json:"caPath,omitempty"`
	// Same as caPath.
	CertificateAuthorityPath string `json:"certificateAuthorityPath,omitempty"`
}

// CAFile returns the path of the issuer's CA certificates, or "".
func (i Issuer) CAFile() string { return cmp.Or(i.CAPath, i.CertificateAuthorityPath) }

// ClaimRule requires a claim value or a CEL expression.
type ClaimRule struct {
	// Name of a required claim.
	Claim string `json:"claim,omitempty"`
	// Required value of the claim.
	RequiredValue string `json:"requiredValue,omitempty"`
	// Instead of a claim: a CEL expression that must be true, such as claims.exp - claims.nbf <= 86400.
	Expression string `json:"expression,omitempty" jsonschema:"format=multiline"`
	// Message logged if the expression is false.
	Message string `json:"message,omitempty"`
}

// ClaimMappings map token claims to user attributes.
type ClaimMappings struct {
	// The user's name.
	Username Mapping `json:"username"`
	// The user's groups.
	Groups Mapping `json:"groups,omitempty"`
	// The user's unique ID.
	UID UIDMapping `json:"uid,omitempty"`
	// Further attributes, for audit logs and webhooks.
	Extra []ExtraMapping `json:"extra,omitempty"`
}

// Mapping is a claim or an expression.
type Mapping struct {
	// Name of the claim, such as email.
	Claim string `json:"claim,omitempty"`
	// Prefix added to the claim's value, such as corp:. Default: none.
	Prefix string `json:"prefix,omitempty"`
	// Instead of a claim: a CEL expression, such as claims.groups.filter(g, g.startsWith('k8s-')).
	Expression string `json:"expression,omitempty" jsonschema:"format=multiline"`
}

// UIDMapping is a claim or an expression.
type UIDMapping struct {
	// Name of the claim, such as sub.
	Claim string `json:"claim,omitempty"`
	// Instead of a claim: a CEL expression.
	Expression string `json:"expression,omitempty" jsonschema:"format=multiline"`
}

// ExtraMapping is an additional user attribute.
type ExtraMapping struct {
	// Name of the attribute, such as corp.example/department.
	Key string `json:"key"`
	// CEL expression for its value, such as claims.department.
	ValueExpression string `json:"valueExpression" jsonschema:"format=multiline"`
}

// UserRule is a rule that an authenticated user must satisfy.
type UserRule struct {
	// CEL expression that must be true, such as user.username.endsWith('@corp.example').
	Expression string `json:"expression" jsonschema:"format=multiline"`
	// Message logged if the expression is false.
	Message string `json:"message,omitempty"`
}

// TokenWebhook is a TokenReview webhook.
type TokenWebhook struct {
	// Kubeconfig with the webhook's URL and embedded credentials. Relative to the spec file.
	ConfigPath string `json:"configPath" sensitive:"secret"`
	// PEM file with the CA certificate that verifies the webhook. It replaces the CA in the kubeconfig. Relative to the spec file.
	CAPath string `json:"caPath,omitempty"`
	// How long responses are cached. Default 2m.
	CacheTTL string `json:"cacheTTL,omitempty" jsonschema:"default=2m"`
}

// Authorization configures authorizers in addition to RBAC.
type Authorization struct {
	// SubjectAccessReview webhooks. They are called in order, before RBAC.
	Webhooks []AccessWebhook `json:"webhooks,omitempty"`
}

// AccessWebhook is an authorization webhook.
type AccessWebhook struct {
	// Name in metrics and logs.
	Name string `json:"name" jsonschema:"pattern=^[a-z0-9]([-a-z0-9]*[a-z0-9])?$,maxLength=63"`
	// Kubeconfig with the webhook's URL and embedded credentials. Relative to the spec file.
	ConfigPath string `json:"configPath" sensitive:"secret"`
	// PEM file with the CA certificate that verifies the webhook. It replaces the CA in the kubeconfig. Relative to the spec file.
	CAPath string `json:"caPath,omitempty"`
	// Request timeout. Default 3s.
	Timeout string `json:"timeout,omitempty" jsonschema:"default=3s"`
	// Result if the webhook fails: NoOpinion continues with the next authorizer, and Deny rejects the request. Default Deny.
	FailurePolicy string `json:"failurePolicy,omitempty" jsonschema:"enum=NoOpinion,enum=Deny"`
	// CEL expressions that must all be true for the webhook to be called. By default, cluster components are excluded. Cluster administrators are always excluded. Must not be empty if set.
	MatchConditions []string `json:"matchConditions,omitempty" omitted:"call the webhook for all users except cluster components"`
}

// Access binds a ClusterRole to users and groups.
type Access struct {
	// Name of a ClusterRole: view, edit, admin, cluster-admin or a custom role.
	Role string `json:"role"`
	// Users to bind to the role.
	Users []string `json:"users,omitempty"`
	// Groups to bind to the role.
	Groups []string `json:"groups,omitempty"`
	// Namespaces in which to grant the role. Missing namespaces are created. Default: cluster-wide. Must not be empty if set.
	Namespaces []string `json:"namespaces,omitempty" omitted:"grant the role in the whole cluster; to revoke the role, remove the entry"`
}

// checkAuthentication has the rules of Kubernetes (k8s.io/apiserver/pkg/apis/apiserver/validation) but for the
// expressions, which the API server compiles when it starts.
func (v *validator) checkAuthentication() {
	a := v.c.Spec.Authentication
	issuers := v.distinct()
	for i, j := range a.JWT {
		at := at("authentication", "jwt").Index(i)
		issuers.add(j.Issuer.URL, at.Child("issuer", "url"), "the issuer %s")
		v.checkIssuer(at.Child("issuer"), j.Issuer)
		v.checkMappings(at.Child("claimMappings"), j.ClaimMappings)
		for i, r := range j.ClaimValidationRules {
			at := at.Child("claimValidationRules").Index(i)
			v.checkOneOf(at, r.Claim, r.Expression, true)
			if r.Claim != "" && r.Message != "" {
				v.add(at.Child("message"), "is valid only when \"expression\" is set", nil)
			}
			if r.Expression != "" && r.RequiredValue != "" {
				v.add(at.Child("requiredValue"), "is valid only when \"claim\" is set", nil)
			}
		}
	}
	if a.Webhook != nil {
		v.checkDuration(at("authentication", "webhook", "cacheTTL"), a.Webhook.CacheTTL, 24*time.Hour)
	}
	names := v.distinct()
	for i, w := range v.c.Spec.Authorization.Webhooks {
		path := at("authorization", "webhooks").Index(i)
		names.add(w.Name, path.Child("name"), "the webhook name %s")
		v.checkLabel(path.Child("name"), w.Name)
		if w.Name == "node" || w.Name == "rbac" {
			v.add(path.Child("name"), "is reserved for a built-in authorizer", remedy.Do("choose another name"))
		}
		v.checkDuration(path.Child("timeout"), w.Timeout, 30*time.Second)
	}
}

// checkDuration: a time from a second to the most.
func (v *validator) checkDuration(path *field.Path, text string, most time.Duration) {
	if d, err := time.ParseDuration(text); err != nil || d < time.Second || d > most {
		v.add(path, fmt.Sprintf("must be a duration from 1s to %s, got %q", most, text), nil)
	}
}

func (v *validator) checkIssuer(path *field.Path, i Issuer) {
	v.checkURL(path.Child("url"), i.URL, "https")
	if i.DiscoveryURL != "" {
		v.checkURL(path.Child("discoveryURL"), i.DiscoveryURL, "https")
	}
	if slices.Contains(v.c.ServiceAccountIssuers(), i.URL) {
		v.add(path.Child("url"), i.URL+" is already the cluster's service account issuer", nil)
	}
	if i.URL != "" && i.URL == i.DiscoveryURL {
		v.add(path.Child("discoveryURL"), "must differ from the issuer's url", remedy.Do("remove it to use the default discovery URL"))
	}
	if len(i.Audiences) == 0 {
		v.add(path.Child("audiences"), "must not be empty, or tokens issued for any other application would be accepted", remedy.Do("add the client ID registered with the issuer"))
	}
	audiences := v.distinct()
	for n, a := range i.Audiences {
		audiences.add(a, path.Child("audiences").Index(n), "the audience %s")
	}
	if i.CAPath != "" && i.CertificateAuthority+i.CertificateAuthorityPath != "" {
		v.add(path.Child("caPath"), "cannot be used with certificateAuthority or certificateAuthorityPath", remedy.Do("remove one of them"))
	}
	if i.CertificateAuthority != "" && i.CertificateAuthorityPath != "" {
		v.add(path.Child("certificateAuthorityPath"), "cannot be used with certificateAuthority", remedy.Do("remove one of them"))
	}
}

func (v *validator) checkMappings(path *field.Path, m ClaimMappings) {
	v.checkOneOf(path.Child("username"), m.Username.Claim, m.Username.Expression, true)
	v.checkOneOf(path.Child("groups"), m.Groups.Claim, m.Groups.Expression, false)
	v.checkOneOf(path.Child("uid"), m.UID.Claim, m.UID.Expression, false)
	for name, m := range map[string]Mapping{"username": m.Username, "groups": m.Groups} {
		if m.Prefix != "" && m.Claim == "" {
			v.add(path.Child(name, "prefix"), "is valid only when \"claim\" is set", nil)
		}
	}
	keys := v.distinct()
	for i, e := range m.Extra {
		path := path.Child("extra").Index(i).Child("key")
		keys.add(e.Key, path, "the attribute %s")
		if domain, name, ok := strings.Cut(e.Key, "/"); !ok || domain == "" || name == "" || e.Key != strings.ToLower(e.Key) {
			v.add(path, fmt.Sprintf("must be in the form DOMAIN/PATH, all in lower case, got %q", e.Key), remedy.Do("write corp.example/%s", strings.ToLower(e.Key[strings.LastIndex(e.Key, "/")+1:])))
		}
	}
}

// checkOneOf: a claim or an expression, and one of them where it is needed.
func (v *validator) checkOneOf(path *field.Path, claim, expression string, needed bool) {
	switch {
	case claim != "" && expression != "":
		v.add(path, "cannot set both \"claim\" and \"expression\"", remedy.Do("remove one of them"))
	case needed && claim == "" && expression == "":
		v.add(path, "must set either \"claim\" or \"expression\"", nil)
	}
}

// Wait is how long an answer of the webhook may take.
func (w AccessWebhook) Wait() time.Duration {
	d, _ := time.ParseDuration(w.Timeout) // checked when the spec was read
	return d
}

// checkRoles: every entry gives somebody a role.
func (v *validator) checkRoles() {
	for i, a := range v.c.Spec.Access {
		entry := at("access").Index(i)
		if problems := path.IsValidPathSegmentName(a.Role); a.Role == "" || len(problems) > 0 {
			v.add(entry.Child("role"), fmt.Sprintf("%q is not a valid ClusterRole name", a.Role), remedy.Do("list the roles").Run("kubectl", "get", "clusterroles"))
		}
		if len(a.Users)+len(a.Groups) == 0 {
			v.add(entry, "the role has no subjects", remedy.Do("add users or groups"))
		}
		for n, group := range a.Groups {
			if group == "system:unauthenticated" {
				v.add(entry.Child("groups").Index(n), "would grant the role to unauthenticated clients", remedy.Do("use a group of authenticated users"))
			}
		}
		for n, name := range a.Namespaces {
			v.checkNamespace(entry.Child("namespaces").Index(n), name)
		}
	}
}

// IssuerPrefix is what ServiceAccountIssuer has before the cluster's domain.
const IssuerPrefix = "https://kubernetes.default.svc."

// ServiceAccountIssuer is who signs the tokens of the cluster's service accounts.
func (c *Cluster) ServiceAccountIssuer() string { return IssuerPrefix + c.Spec.Network.ClusterDomain }
