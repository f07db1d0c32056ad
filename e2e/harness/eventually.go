package harness

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"
)

// pace is how often a condition is asked.
const pace = 200 * time.Millisecond

// Eventually asks check until it holds, and fails the test with its last answer when it does not
// within the given time.
func Eventually(t *testing.T, within time.Duration, what string, check func(ctx context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), within)
	defer cancel()
	began := time.Now()
	tick := time.NewTicker(pace)
	defer tick.Stop()
	for {
		err := check(ctx)
		if err == nil {
			t.Logf("%s after %v", what, time.Since(began).Round(time.Millisecond))
			return
		}
		select {
		case <-ctx.Done():
			t.Fatalf("%s: not within %v: %v", what, within, err)
		case <-tick.C:
		}
	}
}

// AwaitPage requests a URL from this machine until the response contains a text.
func AwaitPage(t *testing.T, url, want string) {
	t.Helper()
	client := http.Client{Timeout: time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	Eventually(t, 2*time.Minute, url+" responds with "+want, func(context.Context) error {
		response, err := client.Get(url)
		if err != nil {
			return err
		}
		defer func() { _ = response.Body.Close() }()
		body, err := io.ReadAll(response.Body)
		if err == nil && !strings.Contains(string(body), want) {
			return fmt.Errorf("%s: %s", response.Status, body)
		}
		return err
	})
}
