package rekey

import (
	"context"
	"fmt"
	"time"

	"clusterctl/phases/model/access"
	"clusterctl/phases/model/inputs"
	"clusterctl/provision/event"
)

// keyServed reports whether the key service that the spec names encrypts Secrets already: it replaces its key by itself, and
// Secrets are to be written again.
func (o *Rotator) keyServed() (bool, error) {
	s, _, err := o.State.Secrets()
	if err != nil {
		return false, err
	}
	k := inputs.KMS(o.Spec)
	return k != nil && k.Name == s.Encryption()[0].Name, nil
}

// keyNews is how long API servers may take to learn of another key of a key service; until then they write with the former
// one (kubernetes, apiserver/pkg/server/options/encryptionconfig: three minutes before a migration).
var keyNews = 3*time.Minute + 10*time.Second

// keyKnown waits until every API server encrypts with the key that the service has now.
func (o *Rotator) keyKnown(ctx context.Context) error {
	return o.passed(ctx, "API servers use the current KMS key", keyNews)
}

// rewriteSecrets has each Secret written with the key that writes now.
func (o *Rotator) rewriteSecrets(ctx context.Context) error {
	return o.Inspect(ctx, func(e *access.Clients) error {
		to, stop := o.Progress()
		defer stop()
		began := time.Now()
		to.Emit(event.Event{Time: began, Kind: event.PhaseStart, Phase: "secrets", Text: "re-encrypt all Secrets with the new key"})
		space, reported := newEtcdSpace(e), 0
		n, err := e.Kube.RewriteSecrets(ctx, func(ctx context.Context, done, total int) (int, error) {
			if done >= reported+maxBatch {
				reported = done
				to.Emit(event.Event{Time: time.Now(), Kind: event.Note, Phase: "secrets", Text: fmt.Sprintf("%d of %d Secrets", done, total)})
			}
			return space.admit(ctx, total-done)
		})
		to.Emit(event.Event{Time: time.Now(), Kind: event.Note, Phase: "secrets", Text: fmt.Sprintf("Secrets re-encrypted with the new key: %d", n)})
		to.Emit(event.Event{Time: time.Now(), Kind: event.PhaseEnd, Phase: "secrets", Took: time.Since(began), Err: err})
		return err
	})
}

// rewriteServed is for a key service that has replaced its own key.
func (o *Rotator) rewriteServed(ctx context.Context) error {
	if err := o.keyKnown(ctx); err != nil {
		return err
	}
	return o.rewriteSecrets(ctx)
}
