package check

import (
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/apis/apiserver"
	"k8s.io/apiserver/pkg/apis/apiserver/install"
	"k8s.io/apiserver/pkg/apis/apiserver/validation"
	authenticationcel "k8s.io/apiserver/pkg/authentication/cel"
	authorizationcel "k8s.io/apiserver/pkg/authorization/cel"

	"clusterctl/components/kubernetes"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
)

// Expressions refuses what API servers would find wrong with the spec's logins and permissions when they start, above all expressions
// that do not compile.
func Expressions(c *cluster.Model) ([]finding.Finding, error) {
	s := c.Spec.Spec
	if len(s.Authentication.JWT)+len(s.Authorization.Webhooks) == 0 {
		return nil, nil
	}
	config, err := kubernetes.Authentication(c.Node(c.Inventory.ControlPlanes()[0]))
	if err != nil {
		return nil, err
	}
	kinds, read := runtime.NewScheme(), apiserver.AuthenticationConfiguration{}
	install.Install(kinds)
	if err := kinds.Convert(&config, &read, nil); err != nil {
		return nil, err
	}
	var out []finding.Finding
	add := func(at *field.Path, found field.ErrorList) {
		for _, e := range found {
			why, _, _ := strings.Cut(e.Detail, "\n") // below it the expression is shown again
			out = append(out, finding.Refusal(c.Spec.Path, fmt.Sprintf("%s.%s: %s", at, e.Field, why), remedy.Do("see the CEL reference: https://kubernetes.io/docs/reference/using-api/cel")))
		}
	}
	add(field.NewPath("spec", "authentication"), validation.ValidateAuthenticationConfiguration(authenticationcel.NewDefaultCompiler(), &read, nil))
	for i, w := range s.Authorization.Webhooks {
		var conditions []apiserver.WebhookMatchCondition
		for _, text := range w.MatchConditions {
			conditions = append(conditions, apiserver.WebhookMatchCondition{Expression: text})
		}
		_, found := validation.ValidateAndCompileMatchConditions(authorizationcel.NewDefaultCompiler(), conditions)
		add(field.NewPath("spec", "authorization", "webhooks").Index(i), found)
	}
	return out, nil
}
