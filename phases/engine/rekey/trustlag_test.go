package rekey

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"clusterctl/phases/clients/kube"
)

func TestCARotationRestartsPodsOnlyAfterKubeletsHaveTheCA(t *testing.T) {
	for mustRestart, want := range map[bool]time.Duration{true: kube.TrustLag, false: 0} {
		synctest.Test(t, func(t *testing.T) {
			publication := time.Now().Add(time.Minute)
			check := afterTrustLag(func(context.Context) error {
				if time.Now().Before(publication) {
					return errors.New("not published")
				}
				return nil
			}, func() bool { return mustRestart })
			for tick := time.Tick(time.Second); check(t.Context()) != nil; {
				<-tick
			}
			if got := time.Since(publication); got != want {
				t.Errorf("restart %t: the check passed %s after the publication, want %s", mustRestart, got, want)
			}
		})
	}
}
