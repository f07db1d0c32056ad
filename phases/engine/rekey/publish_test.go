package rekey

import (
	"context"
	"crypto/rand"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"clusterctl/phases/model/inputs"
	"clusterctl/pki"
	"clusterctl/provision/event"
	"clusterctl/provision/spec"
)

// rotateSigningKey runs one command, and returns the stage that it reached with its messages.
func rotateSigningKey(t *testing.T, o *Rotator, r Request) (stage pki.Stage, said string) {
	t.Helper()
	o.Progress = func() (event.Sink, func()) { return event.Func(func(e event.Event) { said += e.Message() }), func() {} }
	o.Up = func(_ context.Context, change inputs.KeyChange, _ bool) error {
		s, _, err := o.State.Secrets()
		if err == nil && change.Apply != nil {
			err = change.Apply(s, inputs.Sources{Spec: o.Spec, Now: time.Now(), Rand: rand.Reader})
		}
		if err != nil {
			return err
		}
		stage = s.Stage(pki.ServiceAccountKeys)
		return o.State.SaveSecrets(s)
	}
	r.Materials = []pki.Material{pki.ServiceAccountKeys}
	if err := o.Advance(t.Context(), r); err != nil {
		t.Fatal(err)
	}
	return stage, said
}

func TestRotationPausesForAnExternalIssuer(t *testing.T) {
	o := newRotator(t)
	o.Spec.Spec.Kubernetes.ServiceAccountIssuer.URL = "https://oidc.example.com"
	const advice = "publish the output of this command at that URL: clusterctl kubectl dev.yaml -- get --raw /openid/v1/jwks; " +
		"when the verifiers' caches have expired, continue: clusterctl certs rotate dev.yaml --service-account-key"
	if stage, said := rotateSigningKey(t, o, Request{}); stage != pki.Introduced || !strings.HasSuffix(said, advice) {
		t.Errorf("the first command reached %q: %s", stage, said)
	}
	if stage, said := rotateSigningKey(t, o, Request{}); stage != pki.Switched {
		t.Errorf("the second command reached %q: %s", stage, said)
	}
}

func TestOnlyARevocationSignsBeforeTheCloudHasTheKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for revoke, want := range map[bool]time.Duration{false: 15 * time.Minute, true: 0} {
			o, began := newRotator(t), time.Now()
			o.Spec.Spec.Provider.GCP = &spec.GCP{WorkloadIdentity: &spec.GCPWorkloadIdentity{}}
			stage, _ := rotateSigningKey(t, o, Request{AtOnce: revoke})
			s, _, err := o.State.Secrets()
			if err != nil {
				t.Fatal(err)
			}
			if waited := s.TokensSince().Sub(began); stage != pki.Switched || waited.Truncate(time.Minute) != want {
				t.Errorf("reached %q after %s, want %s", stage, waited, want)
			}
		}
	})
}
