package rotation

import (
	"bytes"
	"context"
	"strings"
	"time"

	"clusterctl/phases/kube"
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
	return remedy.Refuse("pods may have tokens of the former key until %s; %s", end.Format("2006-01-02 15:04:05"),
		remedy.Text("run the same command then, or end them now with --at-once: programs that keep such a token are logged out"))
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
	return remedy.Refuse("Secrets have tokens of the former key, which would be refused for good: %s; %s", strings.Join(kept, ", "), remedy.Textf(
		`have each made again, and give it to who uses it: clusterctl kubectl %s -- patch secret NAME -n NAMESPACE -p '{"data":{"token":null}}'; or end them now with --at-once`, spec))
}
