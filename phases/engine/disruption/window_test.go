package disruption

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"

	"clusterctl/phases/model/plan"
	"clusterctl/provision/inventory"
)

func pool(name string, size int) []inventory.Host {
	var out []inventory.Host
	for i := range size {
		out = append(out, inventory.Host{Name: fmt.Sprint(name, "-", i), Role: inventory.Worker, Pool: name})
	}
	return out
}

func TestWindowKeepsTheLimitOfEachPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hosts := slices.Concat(pool("ingress", 2), pool("web", 12), pool("batch", 10))
		limits, err := plan.NewLimits(hosts, intstr.FromInt32(4), map[string]intstr.IntOrString{"batch": intstr.FromString("50%")})
		if err != nil {
			t.Fatal(err)
		}
		var mu sync.Mutex
		now, most := map[string]int{}, map[string]int{}
		count := func(h inventory.Host, n int) {
			mu.Lock()
			defer mu.Unlock()
			now[h.Pool] += n
			most[h.Pool], most["shared"] = max(most[h.Pool], now[h.Pool]), max(most["shared"], now["ingress"]+now["web"])
		}
		err = Window{Room: limits.Room}.Roll(t.Context(), hosts, func(h inventory.Host) error {
			count(h, 1)
			<-time.After(time.Minute)
			count(h, -1)
			return nil
		})
		if got := fmt.Sprint(most); err != nil || got != "map[batch:5 ingress:1 shared:4 web:4]" {
			t.Errorf("most hosts at a time: %s; error %v", got, err)
		}
	})
}

func TestWindowDoesNotWaitForASlowHostAndStopsAfterAFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		var ended []string
		broken := errors.New("broken")
		err := Window{Room: plan.Limits{Shared: 2}.Room}.Roll(t.Context(), pool("w", 6), func(h inventory.Host) error {
			<-time.After(map[bool]time.Duration{true: time.Hour, false: time.Minute}[h.Name == "w-0"])
			mu.Lock()
			defer mu.Unlock()
			if ended = append(ended, h.Name); h.Name == "w-3" {
				return broken
			}
			return nil
		})
		if !errors.Is(err, broken) || !slices.Equal(ended, []string{"w-1", "w-2", "w-3", "w-0"}) {
			t.Errorf("hosts %v, error %v", ended, err)
		}
	})
}

func TestWindowLetsNoWorkerOvertakeAControlPlane(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hosts, began := slices.Insert(pool("w", 3), 1, inventory.Host{Name: "cp", Role: inventory.ControlPlane}), time.Now()
		var mu sync.Mutex
		starts := map[string]time.Duration{}
		err := Window{Room: plan.Limits{Shared: 3}.Room}.Roll(t.Context(), hosts, func(h inventory.Host) error {
			mu.Lock()
			starts[h.Name] = time.Since(began)
			mu.Unlock()
			<-time.After(time.Minute)
			return nil
		})
		if got := fmt.Sprint(starts); err != nil || got != "map[cp:1m0s w-0:0s w-1:2m0s w-2:2m0s]" {
			t.Errorf("starts %s, error %v", got, err)
		}
	})
}

func TestWindowStartsOneWorkerAloneAndThenTheFirstOfEachPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		var mu sync.Mutex
		starts := map[string]time.Duration{}
		w := Window{Room: plan.Limits{Shared: 9}.Room, Canaries: true, Skipped: func(name string) bool { return name == "a-0" || name == "c-0" }}
		err := w.Roll(t.Context(), slices.Concat(pool("a", 4), pool("b", 3), pool("c", 3)), func(h inventory.Host) error {
			mu.Lock()
			starts[h.Name] = time.Since(began)
			mu.Unlock()
			<-time.After(time.Minute)
			return nil
		})
		if got := fmt.Sprint(starts); err != nil || got != "map[a-0:0s a-1:1m0s a-2:2m0s a-3:2m0s b-0:2m0s b-1:3m0s b-2:3m0s c-0:2m0s c-1:3m0s c-2:4m0s]" {
			t.Errorf("starts %s, error %v", got, err)
		}
	})
}

func TestWindowGivesThePlaceOfAPostponedHostToTheNext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		var mu sync.Mutex
		var attempts []string
		err := Window{Room: plan.Limits{Shared: 2}.Room}.Roll(t.Context(), pool("w", 3), func(h inventory.Host) error {
			mu.Lock()
			attempts = append(attempts, fmt.Sprint(h.Name, "@", time.Since(began)))
			mu.Unlock()
			if h.Name == "w-1" && time.Since(began) < time.Minute {
				return ErrPostponed
			}
			<-time.After(time.Minute)
			return nil
		})
		if slices.Sort(attempts); err != nil || !slices.Equal(attempts, []string{"w-0@0s", "w-1@0s", "w-1@1m0s", "w-2@0s"}) {
			t.Errorf("attempts %v, error %v", attempts, err)
		}
	})
}

func TestWindowFailsIfAHostIsPostponedForNoHostOfTheRollout(t *testing.T) {
	err := Window{Room: plan.Limits{Shared: 2}.Room}.Roll(t.Context(), pool("w", 2), func(inventory.Host) error { return ErrPostponed })
	if !errors.Is(err, ErrPostponed) {
		t.Errorf("error %v", err)
	}
}
