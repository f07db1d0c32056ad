package check

import (
	"context"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components/release"
	"clusterctl/phases/finding"
	"clusterctl/provision/spec"
)

// kubeadmAdmins is a group of administrators, and its binding, which an adoption keeps.
const kubeadmAdmins = "kubeadm:cluster-admins"

// kubeadmAdminsCheck only warns, so spec.host.ignorePreflight does not list it.
const kubeadmAdminsCheck = "kubeadm-admins"

// issuersOfKubeadmGroups returns the issuers whose tokens may name kubeadm's administrators as a group.
func issuersOfKubeadmGroups(in Input) (urls []string) {
	if in.Cluster.Format.CreatedSince(release.Format8) {
		return nil
	}
	for _, j := range in.Cluster.Spec.Spec.Authentication.JWT {
		groups := j.ClaimMappings.Groups
		possible := groups.Expression != "" || groups.Claim != "" && strings.HasPrefix(kubeadmAdmins, groups.Prefix)
		if possible && !slices.ContainsFunc(j.UserValidationRules, func(r spec.UserRule) bool { return strings.Contains(r.Expression, "kubeadm:") }) {
			urls = append(urls, j.Issuer.URL)
		}
	}
	return urls
}

// claimableAdmins warns only if the binding exists.
func claimableAdmins(ctx context.Context, in Input) []finding.Finding {
	urls := issuersOfKubeadmGroups(in)
	if len(urls) == 0 {
		return nil
	}
	if _, err := in.Kube.RbacV1().ClusterRoleBindings().Get(ctx, kubeadmAdmins, metav1.GetOptions{}); err != nil {
		return nil
	}
	return []finding.Finding{{Check: kubeadmAdminsCheck, Severity: finding.SeverityWarning,
		Message: fmt.Sprintf("a token of %s may be able to claim the group %s, which has a ClusterRoleBinding from kubeadm", strings.Join(urls, " or "), kubeadmAdmins),
		Remedy:  "add the expression user.groups.all(g, !g.startsWith('kubeadm:')) to the issuer's userValidationRules, or delete the binding if no kubeconfig needs it"}}
}
