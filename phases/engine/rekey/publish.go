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
		publish := remedy.Do("publish the output of this command at that URL").Run("clusterctl", "kubectl", o.Spec.Path, "--", "get", "--raw", "/openid/v1/jwks")
		if r.AtOnce {
			o.warn(remedy.Problemf("verifiers that read %s will reject new tokens and accept old ones", url).With(publish.After("when this run has finished, ")))
			return true, nil
		}
		o.warn(remedy.Problemf("the rotation is paused until %s has the new service account key", url).With(publish).
			With(remedy.Do("when the verifiers' caches have expired, continue").Run("clusterctl", "certs", "rotate", o.Spec.Path, "--service-account-key")))
		s.AnnounceServiceAccountKey()
		return false, o.State.SaveSecrets(s)
	}
	if w := o.Spec.Spec.Provider.WorkloadIdentity(); w != nil && !r.AtOnce {
		err = o.passed(ctx, "the cloud has had time to load the new service account key", w.Delay())
	}
	return err == nil, err
}
