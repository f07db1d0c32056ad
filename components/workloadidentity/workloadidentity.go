// Package workloadidentity returns the admission policies that give pods the credentials of their cloud role.
package workloadidentity

import (
	"encoding/json"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"clusterctl/components/resource"
	"clusterctl/provision/spec"
)

const (
	volumeName = "cloud-identity"
	mountPath  = "/var/run/secrets/cloud-identity"
	tokenFile  = "token"
	configFile = "credentials.json"
	// configAnnotation reaches the pod as a file through the downward API, so its namespace needs no ConfigMap.
	configAnnotation = "clusterctl/cloud-credentials"
)

// injection is what the pods of one role get.
type injection struct {
	role     spec.PodRole
	audience string
	env      []corev1.EnvVar
	config   string // content of configFile; may be empty
}

// Objects returns a policy and its binding for each role. provider is the cloud's name of the OIDC provider, which is
// empty in the plan that creates it.
func Objects(c *spec.Cluster, provider string) ([]resource.Resource, error) {
	var objects []runtime.Object
	if a := c.Spec.Provider.AWS; a != nil && a.WorkloadIdentity != nil {
		for _, r := range a.WorkloadIdentity.Roles {
			objects = append(objects, forAWS(c, r, provider).objects()...)
		}
	}
	if g := c.Spec.Provider.GCP; g != nil && g.WorkloadIdentity != nil {
		for _, r := range g.WorkloadIdentity.Roles {
			in, err := forGCP(g, r, provider)
			if err != nil {
				return nil, err
			}
			objects = append(objects, in.objects()...)
		}
	}
	return resource.Manifests(objects...)
}

func forAWS(c *spec.Cluster, r spec.AWSPodRole, providerARN string) injection {
	account, _, _ := strings.Cut(providerARN, ":oidc-provider/")
	return injection{role: r.PodRole, audience: spec.AWSTokenAudience, env: []corev1.EnvVar{
		{Name: "AWS_ROLE_ARN", Value: account + ":role/" + c.AWSRoleName(r.Name, "pod")},
		{Name: "AWS_WEB_IDENTITY_TOKEN_FILE", Value: mountPath + "/" + tokenFile},
		{Name: "AWS_STS_REGIONAL_ENDPOINTS", Value: "regional"},
		{Name: "AWS_DEFAULT_REGION", Value: c.Spec.Provider.AWS.Region},
		{Name: "AWS_REGION", Value: c.Spec.Provider.AWS.Region},
	}}
}

// externalAccount is the credential configuration of Google's client libraries (AIP-4117). It holds no secret.
type externalAccount struct {
	Type          string            `json:"type"`
	Audience      string            `json:"audience"`
	TokenType     string            `json:"subject_token_type"`
	TokenURL      string            `json:"token_url"`
	Source        map[string]string `json:"credential_source"`
	Impersonation string            `json:"service_account_impersonation_url,omitempty"`
}

func forGCP(g *spec.GCP, r spec.GCPPodRole, provider string) (injection, error) {
	account := externalAccount{
		Type: "external_account", Audience: "//iam.googleapis.com/" + provider, TokenType: "urn:ietf:params:oauth:token-type:jwt",
		TokenURL: "https://sts.googleapis.com/v1/token", Source: map[string]string{"file": mountPath + "/" + tokenFile},
	}
	if r.Impersonate != "" {
		account.Impersonation = "https://iamcredentials.googleapis.com/v1/projects/-/serviceAccounts/" + r.Impersonate + ":generateAccessToken"
	}
	config, err := json.Marshal(account)
	return injection{role: r.PodRole, audience: "https:" + account.Audience, config: string(config), env: []corev1.EnvVar{
		{Name: "GOOGLE_APPLICATION_CREDENTIALS", Value: mountPath + "/" + configFile},
		{Name: "CLOUDSDK_AUTH_CREDENTIAL_FILE_OVERRIDE", Value: mountPath + "/" + configFile},
		{Name: "GOOGLE_CLOUD_PROJECT", Value: g.Project},
	}}, err
}
