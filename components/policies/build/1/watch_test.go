package main

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"
)

// sandbox is what containerd writes when web has its address.
const sandbox = `{"kind":"cniCacheV1","ifName":"eth0","cniArgs":[["K8S_POD_NAME","web"],["K8S_POD_NAMESPACE","shop"]],
"result":{"cniVersion":"0.4.0","ips":[{"address":"10.1.0.2/24"},{"address":"fd00:1::2/64"}]}}`

func TestPodsAreIsolatedBeforeTheAPIHasTheirAddresses(t *testing.T) {
	w, c := newWorld(t), shop(t, nobody)
	web := places[1].pod()
	web.Status = corev1.PodStatus{Phase: corev1.PodPending}
	client := fake.NewClientset(c.namespaces[0], web)
	for _, p := range places[2:] { // a pod of this host that the API does not list is blocked
		if p.network == 1 {
			if err := client.Tracker().Add(p.pod()); err != nil {
				t.Fatal(err)
			}
		}
	}
	h, dir := &health{}, t.TempDir()
	e, err := newEnforcer(client, "here", sandboxes(dir), h)
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		w["node"].do(func() { e.run(t.Context()) })
	}()
	t.Cleanup(func() { <-ended })
	eventually(t, "the program is ready", func() bool { return h.ready() == http.StatusOK })
	policies := client.NetworkingV1().NetworkPolicies("shop")
	if _, err := policies.Create(t.Context(), c.policies[0], metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "cbr0-5f371ca08a8c-eth0"), []byte(sandbox), 0o600); err != nil {
		t.Fatal(err)
	}
	eventually(t, "web is isolated", func() bool {
		h.mu.Lock()
		defer h.mu.Unlock()
		return h.isolated == 1
	})
	w.check(t, func(_, to, _ string) bool { return to != "web" })
}

// ready asks as systemd's and our own checks do.
func (h *health) ready() int {
	answer := httptest.NewRecorder()
	h.serveReady(answer, nil)
	return answer.Code
}

func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for began := time.Now(); !holds(); time.Sleep(5 * time.Millisecond) {
		if time.Since(began) > patience {
			t.Fatalf("after %s it is not so: %s", patience, what)
		}
	}
}

func TestWhatFailsIsTriedAgainAndRulesAreLookedAt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		h, began := &health{}, time.Now()
		var tries []time.Duration
		keep(ctx, h, nil, nil, func(context.Context) (int, error) {
			tries = append(tries, time.Since(began))
			switch len(tries) {
			case 1, 2:
				return 0, errors.New("no nft")
			case 3:
				answer := httptest.NewRecorder()
				h.serveReady(answer, nil)
				if answer.Code != http.StatusServiceUnavailable || !strings.Contains(answer.Body.String(), "no nft") {
					t.Errorf("before the first success: %d %s", answer.Code, answer.Body)
				}
			case 4:
				stop()
			}
			return 0, nil
		})
		if want := []time.Duration{0, time.Second, 3 * time.Second, 3*time.Second + lookEvery}; !slices.Equal(tries, want) {
			t.Errorf("tried at %v, want %v", tries, want)
		}
		if h.ready() != http.StatusOK {
			t.Error("not ready after a success")
		}
		time.Sleep(staleAfter)
		if h.ready() == http.StatusOK {
			t.Error("ready, though nobody has looked at the rules for long")
		}
	})
}
