package observe

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"clusterctl/e2e/hosttest"
	"clusterctl/provision/host"
)

// slowHost prints a section before each of its pauses.
type slowHost struct {
	*hosttest.Fake
	pauses []time.Duration
}

func (h slowHost) Run(ctx context.Context, cmd host.Cmd) (host.Result, error) {
	for i, pause := range h.pauses {
		_, _ = fmt.Fprintf(cmd.Stdout, "@\tpart-%d\n", i)
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return host.Result{}, ctx.Err()
		}
	}
	return host.Result{}, nil
}

func TestOnlyAProbeWithoutProgressHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const slow = 50 * time.Second
		out, err := Watched{slowHost{hosttest.NewFake("w-1"), []time.Duration{slow, slow, slow}}}.Run(t.Context(), host.Cmd{})
		if err != nil || strings.Count(string(out.Stdout), "\n") != 3 {
			t.Errorf("a slow probe: output %q, error %v", out.Stdout, err)
		}
		_, err = Watched{slowHost{hosttest.NewFake("w-1"), []time.Duration{slow, time.Hour}}}.Run(t.Context(), host.Cmd{})
		const want = `the host accepts the login, but a command hung for 1m0s while clusterctl read the "part-1" facts; ` +
			"look for an unresponsive disk, network file system or daemon: clusterctl ssh SPEC w-1 --root -- ps -eo pid,stat,wchan,comm"
		if err == nil || err.Error() != want {
			t.Errorf("a probe that hangs: error %v", err)
		}
	})
}
