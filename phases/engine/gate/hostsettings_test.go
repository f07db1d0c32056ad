package gate

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"clusterctl/phases/clients/health"
	"clusterctl/provision/event"
)

func TestHostSettingsTimeoutNamesAnEtcdMemberThatCrashedLater(t *testing.T) {
	for crash, want := range map[time.Duration]string{time.Second: "\"etcd\" also fails: down\nlog of etcd", time.Hour: "log of kubelet"} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			failsAfter := func(name string, d time.Duration) health.Condition {
				return health.Condition{
					Name: name, Timeout: time.Minute, Explain: func(context.Context) string { return "log of " + name },
					Check: func(context.Context) error {
						if time.Since(began) >= d {
							return errors.New("down")
						}
						return nil
					},
				}
			}
			member := []health.Condition{failsAfter("etcd", crash)}
			err := health.Wait(t.Context(), append(member, explainedBy(member, failsAfter("kubelet", 0))), "os", event.Discard)
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		})
	}
}
