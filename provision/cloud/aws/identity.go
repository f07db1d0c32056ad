package aws

import (
	"cmp"
	"crypto/md5"
	"encoding/json"
	"fmt"
	"path"
	"strings"

	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"clusterctl/provision/cloud/layout"
	"clusterctl/provision/spec"
)

const (
	// OIDCProviderType is the resource through which IAM trusts the cluster's tokens.
	OIDCProviderType = "aws:iam/openIdConnectProvider:OpenIdConnectProvider"
	bucketType       = "aws:s3/bucketV2:BucketV2"
	publicAccessType = "aws:s3/bucketPublicAccessBlock:BucketPublicAccessBlock"
	bucketPolicyType = "aws:s3/bucketPolicy:BucketPolicy"
	objectType       = "aws:s3/bucketObjectv2:BucketObjectv2"

	discoveryPath = ".well-known/openid-configuration"
	keysPath      = "openid/v1/jwks"
)

type (
	oidcProviderArgs struct {
		URL       pulumi.StringInput `pulumi:"url"`
		ClientIDs pulumi.StringArray `pulumi:"clientIdLists"`
		Tags      pulumi.StringMap   `pulumi:"tags"`
	}
	bucketArgs struct {
		Bucket pulumi.StringInput `pulumi:"bucket"`
		Tags   pulumi.StringMap   `pulumi:"tags"`
	}
	publicAccessArgs struct {
		Bucket                pulumi.StringInput `pulumi:"bucket"`
		BlockPublicACLs       pulumi.Bool        `pulumi:"blockPublicAcls"`
		IgnorePublicACLs      pulumi.Bool        `pulumi:"ignorePublicAcls"`
		BlockPublicPolicy     pulumi.Bool        `pulumi:"blockPublicPolicy"`
		RestrictPublicBuckets pulumi.Bool        `pulumi:"restrictPublicBuckets"`
	}
	bucketPolicyArgs struct {
		Bucket pulumi.StringInput `pulumi:"bucket"`
		Policy pulumi.StringInput `pulumi:"policy"`
	}
	objectArgs struct {
		Bucket       pulumi.StringInput `pulumi:"bucket"`
		Key          pulumi.StringInput `pulumi:"key"`
		Content      pulumi.StringInput `pulumi:"content"`
		ContentType  pulumi.StringInput `pulumi:"contentType"`
		CacheControl pulumi.StringInput `pulumi:"cacheControl"`
		ETag         pulumi.StringInput `pulumi:"etag"`
	}
)

// workloadIdentity publishes the issuer's documents, and creates the OIDC provider and the pods' roles.
func (b *builder) workloadIdentity() error {
	w, issuer := b.a.WorkloadIdentity, b.c.Spec.ServiceAccountIssuers()[0]
	if w == nil {
		return nil
	}
	published, err := b.publishIssuer(w, issuer)
	if err != nil {
		return err
	}
	// The dependency also deletes the provider before the bucket, whose name anyone can claim afterwards.
	name := b.long("issuer")
	provider, err := b.Make(OIDCProviderType, name, oidcProviderArgs{
		URL: pulumi.String(issuer), ClientIDs: pulumi.StringArray{pulumi.String(spec.AWSTokenAudience)}, Tags: b.tags(name),
	}, pulumi.DependsOn(published))
	if err != nil {
		return err
	}
	for _, r := range w.Roles {
		trust := provider.Arn.ApplyT(func(arn string) (string, error) { return podTrustPolicy(arn, issuer, r.Subjects()) }).(pulumi.StringOutput)
		if _, _, err := b.role(b.c.Spec.AWSRoleName(r.Name, "pod"), trust, "", r.Policies()); err != nil {
			return err
		}
	}
	return nil
}

// podTrustPolicy lets only the tokens of these subjects assume a role.
func podTrustPolicy(providerARN, issuer string, subjects []string) (string, error) {
	type trustStatement struct {
		Effect    string
		Principal map[string]string
		Action    []string
		Condition map[string]map[string][]string
	}
	claim := strings.TrimPrefix(issuer, "https://") + ":"
	text, err := json.Marshal(struct {
		Version   string
		Statement []trustStatement
	}{"2012-10-17", []trustStatement{{
		Effect: "Allow", Principal: map[string]string{"Federated": providerARN}, Action: []string{"sts:AssumeRoleWithWebIdentity"},
		Condition: map[string]map[string][]string{"StringEquals": {claim + "aud": {spec.AWSTokenAudience}, claim + "sub": subjects}},
	}}})
	return string(text), err
}

// publishIssuer writes the discovery document and the keys, and returns what must exist before they can be read.
func (b *builder) publishIssuer(w *spec.AWSWorkloadIdentity, issuer string) ([]pulumi.Resource, error) {
	bucket, err := b.issuerBucket(w)
	if err != nil {
		return nil, err
	}
	discovery, err := json.Marshal(struct {
		Issuer     string   `json:"issuer"`
		Keys       string   `json:"jwks_uri"`
		Responses  []string `json:"response_types_supported"`
		Subjects   []string `json:"subject_types_supported"`
		Algorithms []string `json:"id_token_signing_alg_values_supported"`
		Claims     []string `json:"claims_supported"`
	}{issuer, b.c.Spec.Spec.Kubernetes.ServiceAccountIssuer.KeysURL(), []string{"id_token"}, []string{"public"}, []string{"RS256", "ES256"}, []string{"aud", "iat", "iss", "sub"}})
	if err != nil {
		return nil, err
	}
	recorded, _ := b.c.Seen.Inputs[objectType][b.long("issuer-keys")]["content"].(string)
	var out []pulumi.Resource
	for _, o := range []struct{ name, path, content string }{
		{"issuer-discovery", discoveryPath, string(discovery)}, {"issuer-keys", keysPath, cmp.Or(b.c.KeySet, recorded, layout.EmptyKeySet)},
	} {
		args := objectArgs{
			Bucket: pulumi.String(w.Bucket), Key: pulumi.String(path.Join(w.Prefix, o.path)), Content: pulumi.String(o.content),
			ContentType: pulumi.String("application/json"), CacheControl: pulumi.String("max-age=60"),
		}
		if !w.ExistingBucket { // An overwritten object is then drift. With a KMS key, the ETag would be no digest.
			args.ETag = pulumi.String(fmt.Sprintf("%x", md5.Sum([]byte(o.content))))
		}
		made, err := b.Make(objectType, b.long(o.name), args, pulumi.DependsOn(bucket))
		if err != nil {
			return nil, err
		}
		out = append(out, made)
	}
	return out, nil
}

// issuerBucket creates a bucket in which anyone can read the two documents and nothing else.
func (b *builder) issuerBucket(w *spec.AWSWorkloadIdentity) ([]pulumi.Resource, error) {
	if w.ExistingBucket {
		return nil, nil
	}
	name, id := b.long("issuer"), pulumi.String(w.Bucket)
	bucket, err := b.Make(bucketType, name, bucketArgs{Bucket: id, Tags: b.tags(name)})
	if err != nil {
		return nil, err
	}
	access, err := b.Make(publicAccessType, name, publicAccessArgs{Bucket: id, BlockPublicACLs: true, IgnorePublicACLs: true}, pulumi.DependsOn([]pulumi.Resource{bucket}))
	if err != nil {
		return nil, err
	}
	var readers document
	for _, object := range []string{discoveryPath, keysPath} {
		readers.Statement = append(readers.Statement, statement{
			Effect: "Allow", Principal: map[string]string{"AWS": "*"}, Action: []string{"s3:GetObject"},
			Resource: "arn:" + partition(b.a.Region) + ":s3:::" + path.Join(w.Bucket, w.Prefix, object),
		})
	}
	policy, err := b.Make(bucketPolicyType, name, bucketPolicyArgs{Bucket: id, Policy: pulumi.String(readers.text())}, pulumi.DependsOn([]pulumi.Resource{access}))
	return []pulumi.Resource{bucket, policy}, err
}
