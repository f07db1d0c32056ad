package gcp

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"clusterctl/provision/cloud/ask"
	"clusterctl/provision/cloud/layout"
	"clusterctl/provision/spec"
)

const (
	// OIDCProviderType is the resource through which IAM trusts the cluster's tokens.
	OIDCProviderType     = "gcp:iam/workloadIdentityPoolProvider:WorkloadIdentityPoolProvider"
	identityPoolType     = "gcp:iam/workloadIdentityPool:WorkloadIdentityPool"
	oidcProviderFunction = "gcp:iam/getWorkloadIdentityPoolProvider:getWorkloadIdentityPoolProvider"
	oidcProviderID       = "kubernetes"
)

type (
	identityPoolArgs struct {
		PoolID      pulumi.StringInput `pulumi:"workloadIdentityPoolId"`
		Description pulumi.StringInput `pulumi:"description"`
	}
	oidcProviderArgs struct {
		PoolID           pulumi.StringInput `pulumi:"workloadIdentityPoolId"`
		ProviderID       pulumi.StringInput `pulumi:"workloadIdentityPoolProviderId"`
		AttributeMapping pulumi.StringMap   `pulumi:"attributeMapping"`
		OIDC             *oidcIssuer        `pulumi:"oidc"`
	}
	oidcIssuer struct {
		URI  pulumi.StringInput `pulumi:"issuerUri"`
		Keys pulumi.StringInput `pulumi:"jwksJson"`
	}
)

// workloadIdentity creates an identity pool that trusts the cluster's keys, and grants the pods' roles. The keys are
// uploaded, so the issuer need not be public.
func (b *builder) workloadIdentity() error {
	if b.g.WorkloadIdentity == nil {
		return nil
	}
	name := b.long("issuer")
	id, exists := b.c.Seen.Inputs[identityPoolType][name]["workloadIdentityPoolId"].(string)
	if !exists { // IAM reserves the prefix gcp-, and the ID of a deleted pool for 30 days.
		id = strings.TrimSuffix("k-"+b.long(b.c.Salt), "-")
	}
	pool, err := b.Make(identityPoolType, name, identityPoolArgs{PoolID: pulumi.String(id), Description: pulumi.String("clusterctl: pods of " + b.name)})
	if err != nil {
		return err
	}
	if err := b.adoptOIDCProvider(name, id); err != nil {
		return err
	}
	recorded, _ := b.c.Seen.Inputs[OIDCProviderType][name]["oidc"].(map[string]any)
	published, _ := recorded["jwksJson"].(string)
	_, err = b.Make(OIDCProviderType, name, oidcProviderArgs{
		PoolID: pulumi.String(id), ProviderID: pulumi.String(oidcProviderID), AttributeMapping: pulumi.StringMap{"google.subject": pulumi.String("assertion.sub")},
		OIDC: &oidcIssuer{URI: pulumi.String(b.c.Spec.ServiceAccountIssuers()[0]), Keys: pulumi.String(cmp.Or(b.c.KeySet, published, layout.EmptyKeySet))},
	}, pulumi.DependsOn([]pulumi.Resource{pool}))
	for _, r := range b.g.WorkloadIdentity.Roles {
		err = errors.Join(err, b.grantToPods(pool, r))
	}
	return err
}

// adoptOIDCProvider imports the provider that an interrupted run created. Deleting it would not free its ID.
func (b *builder) adoptOIDCProvider(name, pool string) error {
	if len(b.c.Seen.Pending[OIDCProviderType]) == 0 {
		return nil
	}
	var found struct {
		ID string `pulumi:"id"`
	}
	err := b.Find(oidcProviderFunction, oidcProviderID, map[string]any{"workloadIdentityPoolId": pool, "workloadIdentityPoolProviderId": oidcProviderID}, &found)
	if err != nil && !errors.Is(err, ask.ErrAbsent) {
		return fmt.Errorf("cannot look up the OIDC provider of %s in GCP: %w", pool, err)
	}
	b.Adopt[OIDCProviderType+" "+name] = found.ID
	return nil
}

// grantToPods names each binding after its content. If it had the role's name, renaming that role would create the
// binding again and then delete it.
func (b *builder) grantToPods(pool *ask.Made, r spec.GCPPodRole) error {
	for i, subject := range r.Subjects() {
		name := b.long("pods-" + r.Namespace + "/" + r.ServiceAccounts[i] + "-")
		member := pulumi.Sprintf("principal://iam.googleapis.com/%s/subject/%s", pool.Name, subject)
		for _, role := range r.ProjectRoles {
			if _, err := b.Make(memberType, name+role, memberArgs{Project: pulumi.String(b.g.Project), Role: pulumi.String(role), Member: member}); err != nil {
				return err
			}
		}
		if r.Impersonate == "" {
			continue
		}
		args := accountMemberArgs{ServiceAccountId: b.existingAccountID(r.Impersonate), Role: pulumi.String("roles/iam.workloadIdentityUser"), Member: member}
		if _, err := b.Make(accountMemberType, name+r.Impersonate, args); err != nil {
			return err
		}
	}
	return nil
}
