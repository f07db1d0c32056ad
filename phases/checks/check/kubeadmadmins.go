package check

import (
	"context"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components/release"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// kubeadmAdmins is a group of administrators, and its binding, which an adoption keeps.
const kubeadmAdmins = "kubeadm:cluster-admins"

// issuersOfKubeadmAdmins returns the issuers whose tokens may name kubeadm's administrators as a group, if its binding exists.
func issuersOfKubeadmAdmins(ctx context.Context, in Input) (urls []string) {
	for _, j := range in.Cluster.Spec.Spec.Authentication.JWT {
		groups := j.ClaimMappings.Groups
		possible := groups.Expression != "" || groups.Claim != "" && strings.HasPrefix(kubeadmAdmins, groups.Prefix)
		if possible && !slices.ContainsFunc(j.UserValidationRules, func(r spec.UserRule) bool { return strings.Contains(r.Expression, "kubeadm:") }) {
			urls = append(urls, j.Issuer.URL)
		}
	}
	if len(urls) == 0 {
		return nil
	}
	if _, err := in.Kube.RbacV1().ClusterRoleBindings().Get(ctx, kubeadmAdmins, metav1.GetOptions{}); apierrors.IsNotFound(err) {
		return nil
	}
	return urls
}

// claimableAdmins warns while the API servers still accept kubeadm's groups.
func claimableAdmins(ctx context.Context, in Input) []finding.Finding {
	if !in.Cluster.Format.Lacks(release.KubeadmGroups) {
		return nil
	}
	urls := issuersOfKubeadmAdmins(ctx, in)
	if len(urls) == 0 {
		return nil
	}
	return []finding.Finding{{Check: "kubeadm-admins", Severity: finding.SeverityWarning,
		Message: fmt.Sprintf("a token of %s may be able to claim the group %s, which has a ClusterRoleBinding from kubeadm", strings.Join(urls, " or "), kubeadmAdmins),
		Remedy:  remedy.Do("add the expression user.groups.all(g, !g.startsWith('kubeadm:')) to the issuer's userValidationRules, or delete the binding if no kubeconfig needs it")}}
}
