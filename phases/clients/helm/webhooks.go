package helm

import (
	"context"
	"errors"
	"time"

	helmkube "helm.sh/helm/v4/pkg/kube"
	"k8s.io/apimachinery/pkg/runtime"

	"clusterctl/components/resource"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/clients/kube"
	"clusterctl/provision/remedy"
)

// webhooks returns the names of the admission webhooks in a revision.
func (r rendering) webhooks() []string {
	var out []string
	for _, m := range r.all() {
		out = append(out, kube.WebhookNames(m.Object)...)
	}
	return out
}

// awaitWebhooks calls send, and repeats it while the API server cannot call a webhook of the release itself. Helm
// applies custom resources right after the webhook's Deployment, without waiting for its pods.
func (c *inventoryClient) awaitWebhooks(objects helmkube.ResourceList, send func() (*helmkube.Result, error)) (result *helmkube.Result, err error) {
	desired := make([]runtime.Object, len(objects))
	for i, info := range objects {
		desired[i] = info.Object
	}
	attempt := func(context.Context) error {
		for i, info := range objects {
			info.Object = desired[i].DeepCopyObject() // Helm replaces it with the API server's response.
		}
		result, err = send()
		return kube.Discreet(resource.Manifest{Helm: true}, kube.UnreachableWebhook(err, c.webhooks))
	}
	if attempt(c.ctx) == nil {
		return result, err
	}
	waited := health.Wait(c.ctx, []health.Condition{{
		Name: "webhooks of release " + c.release.Title() + " available", Timeout: c.release.Timeout, Every: 2 * time.Second, Check: attempt,
	}}, c.Phase, c.Events)
	if _, late := errors.AsType[*health.Error](waited); late {
		// The text replaces the API error, for which the engine would suggest deleting the webhook.
		return result, remedy.With(errors.New(waited.Error()),
			remedy.Do("check the webhook's pods, and restart them if they serve an old certificate").Run("clusterctl", "kubectl", "SPEC", "--", "get", "pods", "--namespace", c.release.Namespace).
				Then("if they need more time, raise the chart's timeout"))
	}
	if waited != nil {
		return result, waited
	}
	return result, err
}
