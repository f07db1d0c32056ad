package rekey

import (
	"bytes"
	"context"
	"strings"
	"time"

	"clusterctl/phases/clients/kube"
	"clusterctl/pki"
	"clusterctl/provision/remedy"
)

// tokenLife is that of the tokens that pods get, unless they ask for another (kubernetes, pkg/serviceaccount: WarnOnlyBoundTokenExpirationSeconds).
const tokenLife = 3607 * time.Second

// tokensEnded refuses to end the trust in the former service-account key while tokens of pods may have its signature.
func (o *Rotator) tokensEnded(now time.Time) error {
	s, _, err := o.State.Secrets()
	if err != nil {
		return err
	}
	end := s.TokensSince().Add(tokenLife)
	if s.TokensSince().IsZero() || !now.Before(end) {
		return nil
	}
	return remedy.With(remedy.Refuse("tokens signed by the previous key might still be in use until %s", end.UTC().Format("2006-01-02 15:04:05 UTC")),
		remedy.Do("run the same command after that time, or pass --immediate to invalidate the tokens now"))
}

// tokensKept refuses to end the trust in the former service-account key while Secrets have tokens of it, which have no end.
func tokensKept(ctx context.Context, api *kube.Client, s *pki.Secrets, spec string) error {
	after := s.Clone()
	if err := after.Drop(pki.ServiceAccountKeys); err != nil {
		return err
	}
	kept, err := api.KeptTokens(ctx, bytes.ReplaceAll(s.ServiceAccount().PublicPEM, after.ServiceAccount().PublicPEM, nil))
	if err != nil || len(kept) == 0 {
		return err
	}
	return remedy.With(remedy.Refuse("dropping the previous key would invalidate the service account tokens in these Secrets: %s", strings.Join(kept, ", ")), remedy.Do("clear each token so that Kubernetes reissues it with the new key, then redistribute it").Run("clusterctl", "kubectl", spec, "--", "patch", "secret", "NAME", "-n", "NAMESPACE", "-p", "{\"data\":{\"token\":null}}").
		Then("to drop the key anyway, add --immediate"))
}
