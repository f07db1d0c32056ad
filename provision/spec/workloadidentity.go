package spec

import (
	"cmp"
	"fmt"
	"path"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/validate/content"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// WorkloadIdentity holds the workload identity settings that AWS and GCP share.
type WorkloadIdentity struct {
	// How long a rotation waits between publishing a new service account key and signing with it. Default 15m.
	KeyPropagationDelay string `json:"keyPropagationDelay,omitempty"`
}

// AWSWorkloadIdentity gives IAM roles to pods.
type AWSWorkloadIdentity struct {
	// S3 bucket to create for the issuer's public keys. Its URL is the default of spec.kubernetes.serviceAccountIssuer.url. Anyone who can write to it can assume the roles.
	Bucket string `json:"bucket"`
	// Use an existing bucket in the cluster's region, and leave its policy unchanged. You must serve its objects at the issuer's URL. Default false.
	ExistingBucket bool `json:"existingBucket,omitempty"`
	// Directory in the bucket. Clusters that share a bucket need different prefixes. Default: none.
	Prefix string `json:"prefix,omitempty"`
	// IAM roles to create.
	Roles []AWSPodRole `json:"roles,omitempty"`

	WorkloadIdentity `json:",inline"`
}

// GCPWorkloadIdentity gives IAM roles to pods with Workload Identity Federation.
type GCPWorkloadIdentity struct {
	// Permissions to grant.
	Roles []GCPPodRole `json:"roles,omitempty"`

	WorkloadIdentity `json:",inline"`
}

// PodRole selects the pods that get a role.
type PodRole struct {
	// Name of the role: a DNS label.
	Name string `json:"name"`
	// Namespace of the service accounts.
	Namespace string `json:"namespace"`
	// Names of the Kubernetes service accounts whose pods get the role. A service account can have one role.
	ServiceAccounts []string `json:"serviceAccounts"`
}

// AWSPodRole is an IAM role for pods.
type AWSPodRole struct {
	PodRole `json:",inline"`
	// ARNs of managed policies to attach to the role.
	PolicyARNs []string `json:"policyARNs,omitempty"`
	// IAM policy document, as JSON.
	InlinePolicy string `json:"inlinePolicy,omitempty" jsonschema:"format=multiline"`
}

// GCPPodRole is the permissions of pods. Set exactly one of projectRoles and impersonate.
type GCPPodRole struct {
	PodRole `json:",inline"`
	// Roles to grant in the project, such as roles/dns.admin.
	ProjectRoles []string `json:"projectRoles,omitempty"`
	// Email of an existing Google service account of the project that the pods act as.
	Impersonate string `json:"impersonate,omitempty"`
}

// CredentialInjectionMinor is the first Kubernetes minor version that serves MutatingAdmissionPolicy by default.
const CredentialInjectionMinor = 36

// AWSTokenAudience is the audience of the tokens that pods present to AWS.
const AWSTokenAudience = "sts.amazonaws.com"

// Subjects returns the subject claim of each service account's tokens.
func (r PodRole) Subjects() []string {
	var out []string
	for _, name := range r.ServiceAccounts {
		out = append(out, "system:serviceaccount:"+r.Namespace+":"+name)
	}
	return out
}

// Policies returns the permissions of the role.
func (r AWSPodRole) Policies() AWSRole {
	return AWSRole{PolicyARNs: r.PolicyARNs, InlinePolicy: r.InlinePolicy}
}

// WorkloadIdentity returns nil unless the provider publishes the service account keys.
func (p Provider) WorkloadIdentity() *WorkloadIdentity {
	switch {
	case p.AWS != nil && p.AWS.WorkloadIdentity != nil:
		return &p.AWS.WorkloadIdentity.WorkloadIdentity
	case p.GCP != nil && p.GCP.WorkloadIdentity != nil:
		return &p.GCP.WorkloadIdentity.WorkloadIdentity
	}
	return nil
}

// Delay is how long the cloud may take to trust a published key.
func (w WorkloadIdentity) Delay() time.Duration {
	d, _ := time.ParseDuration(w.KeyPropagationDelay) // Validation has checked it.
	return cmp.Or(d, 15*time.Minute)
}

// HasSelfPublishedKeys reports whether the user serves the service account keys to verifiers outside the cluster.
func (c *Cluster) HasSelfPublishedKeys() bool {
	i, a := c.Spec.Kubernetes.ServiceAccountIssuer, c.Spec.Provider.AWS
	external := i.JWKSURI != "" || i.URL != "" && i.URL != c.ServiceAccountIssuer()
	return external && (a == nil || a.WorkloadIdentity == nil)
}

func (c *Cluster) setIssuerDefault(a *AWS) {
	w, issuer := a.WorkloadIdentity, &c.Spec.Kubernetes.ServiceAccountIssuer
	if w == nil || issuer.URL != "" {
		return
	}
	host := w.Bucket + ".s3." + a.Region + ".amazonaws.com"
	if strings.HasPrefix(a.Region, "cn-") {
		host += ".cn"
	}
	issuer.URL = "https://" + path.Join(host, w.Prefix)
}

func (v *validator) checkWorkloadIdentity(path *field.Path, w WorkloadIdentity, roles []PodRole) {
	if w.KeyPropagationDelay != "" {
		v.checkDuration(path.Child("keyPropagationDelay"), w.KeyPropagationDelay, 24*time.Hour)
	}
	names, accounts := v.distinct(), v.distinct()
	for i, r := range roles {
		role := path.Child("roles").Index(i)
		names.add(r.Name, role.Child("name"), "the role name %s")
		v.checkLabel(role.Child("name"), r.Name)
		v.checkLabel(role.Child("namespace"), r.Namespace)
		v.checkNotEmpty(role.Child("serviceAccounts"), r.ServiceAccounts)
		for j, name := range r.ServiceAccounts {
			account := role.Child("serviceAccounts").Index(j)
			accounts.add(r.Namespace+"/"+name, account, "the service account %s")
			if len(content.IsDNS1123Subdomain(name)) > 0 {
				v.add(account, fmt.Sprintf("must be the name of one service account, got %q", name), nil)
			}
		}
	}
}

func (v *validator) checkAWSWorkloadIdentity(path *field.Path, w *AWSWorkloadIdentity) {
	if w == nil {
		return
	}
	issuer := at("kubernetes", "serviceAccountIssuer", "url")
	if v.isSet(issuer) {
		v.checkCloudID(path.Child("bucket"), w.Bucket, bucketName.String(), "a bucket name")
		v.checkCloudID(issuer, v.c.Spec.Kubernetes.ServiceAccountIssuer.URL, `https://[^:/?#]+(/[^?#]*[^/?#])?`, "a URL without a port or a final slash for workloadIdentity")
	} else { // The certificate of S3 does not cover names with dots.
		v.checkCloudID(path.Child("bucket"), w.Bucket, `[a-z0-9][-a-z0-9]{1,61}[a-z0-9]`, "a bucket name of 3 to 63 lowercase letters, digits and hyphens")
	}
	v.checkCloudID(path.Child("prefix"), w.Prefix, `[-\w]+(/[-\w]+)*`, "a directory such as clusters/prod")
	var roles []PodRole
	for i, r := range w.Roles {
		roles = append(roles, r.PodRole)
		v.checkAWSRole(path.Child("roles").Index(i), r.Policies())
		v.checkAWSRoleName(path.Child("roles").Index(i).Child("name"), r.Name, "pod")
	}
	v.checkWorkloadIdentity(path, w.WorkloadIdentity, roles)
}

func (v *validator) checkGCPWorkloadIdentity(path *field.Path, w *GCPWorkloadIdentity) {
	if w == nil {
		return
	}
	var roles []PodRole
	for i, r := range w.Roles {
		role := path.Child("roles").Index(i)
		roles = append(roles, r.PodRole)
		if (r.Impersonate == "") == (len(r.ProjectRoles) == 0) {
			v.add(role, "requires exactly one of projectRoles and impersonate", nil)
		}
		v.checkGCPEmail(role.Child("impersonate"), r.Impersonate)
		v.checkGCPRoles(role.Child("projectRoles"), r.ProjectRoles)
		for j, subject := range r.Subjects() {
			if len(subject) > 127 {
				v.add(role.Child("serviceAccounts").Index(j), fmt.Sprintf("is too long: the subject %s has %d characters (maximum 127)", subject, len(subject)), nil)
			}
		}
	}
	v.checkWorkloadIdentity(path, w.WorkloadIdentity, roles)
}
