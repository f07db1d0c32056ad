package cli

import (
	"os"

	"clusterctl/provision/remedy"
)

// refuseTrustedCheckout stops the pipelines of earlier releases. They set this variable when they give credentials to the
// files of a pull request, and rely on clusterctl to restrict those files.
func refuseTrustedCheckout() error {
	if os.Getenv("CLUSTERCTL_TRUSTED_CHECKOUT") == "" {
		return nil
	}
	return remedy.With(remedy.Refuse("CLUSTERCTL_TRUSTED_CHECKOUT is no longer supported, because a plan with credentials is not safe for unmerged files"),
		remedy.Do("move ci/pipeline.sh and the CI configuration away, and generate a new pipeline (docs/guides/gitops.md)").Then("in your own pipeline, plan only merged commits"))
}
