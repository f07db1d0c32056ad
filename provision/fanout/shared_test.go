package fanout_test

import (
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"clusterctl/provision/fanout"
)

func TestSharedGivesLateCallersOneNewResult(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var shared fanout.Shared
		var group sync.WaitGroup
		calls, changed := 0, errors.New("changed")
		query := func() error {
			calls++
			<-time.After(time.Second)
			if calls > 1 {
				return changed
			}
			return nil
		}
		expect := func(want error) {
			group.Go(func() {
				if err := shared.Do(query); !errors.Is(err, want) {
					t.Errorf("error %v, want %v", err, want)
				}
			})
		}
		expect(nil)
		synctest.Wait()
		for range 50 {
			expect(changed)
		}
		if group.Wait(); calls != 2 {
			t.Errorf("%d calls, want 2", calls)
		}
	})
}
