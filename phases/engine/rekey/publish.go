package rekey

import (
	"context"

	"clusterctl/provision/remedy"
)

// awaitVerifiers gives verifiers outside the cluster the time to learn a new service account key, and reports whether
// the key may sign now. A resumed rotation waits for the whole delay again.
func (o *Rotator) awaitVerifiers(ctx context.Context, r Request) (bool, error) {
	s, _, err := o.State.Secrets()
	if err != nil {
		return false, err
	}
	if o.Spec.HasSelfPublishedKeys() && !s.ServiceAccountKeyAnnounced() {
		url := o.Spec.Spec.Kubernetes.ServiceAccountIssuer.KeysURL()
		publish := remedy.Textf("publish the output of this command at that URL: clusterctl kubectl %s -- get --raw /openid/v1/jwks", o.Spec.Path)
		if r.AtOnce {
			o.warn("verifiers that read %s will reject new tokens and accept old ones; when this run has finished, %s", url, publish)
			return true, nil
		}
		o.warn("the rotation is paused until %s has the new service account key; %s; %s", url, publish,
			remedy.Textf("when the verifiers' caches have expired, continue: clusterctl certs rotate %s --service-account-key", o.Spec.Path))
		s.AnnounceServiceAccountKey()
		return false, o.State.SaveSecrets(s)
	}
	if w := o.Spec.Spec.Provider.WorkloadIdentity(); w != nil && !r.AtOnce {
		err = o.passed(ctx, "the cloud has had time to load the new service account key", w.Delay())
	}
	return err == nil, err
}
