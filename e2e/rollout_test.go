//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"clusterctl/e2e/harness"
	"clusterctl/e2e/load"
)

// interruptedRollout changes an argument of the API servers, presses Ctrl-C in the middle, and
// continues. At no moment are two API servers away.
func interruptedRollout(t *testing.T, c *harness.Cluster) {
	hours := c.Increment(t, "event-ttl: ")
	before := c.Processes(t, harness.HAHosts)
	watch := watchReadyz(t, c)

	first := harness.Command{Args: []string{"up", c.Spec, "--yes"}}.Start(t)
	first.Prints(t, time.Minute, "apiserver: started")
	first.Signal(t, syscall.SIGINT)
	first.Wait(t).Exits(t, 130).Says(t, "run the same command again")

	second := harness.Command{Args: []string{"up", c.Spec, "--yes"}}.Start(t)
	second.Prints(t, time.Minute, "apiserver: started")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 5).Says(t, "process "+strconv.Itoa(second.Cmd.Process.Pid), `running "up `+c.Spec)
	second.Wait(t).Exits(t, 0)

	for _, moment := range watch.end() {
		t.Errorf("more than one API server was away: %s", moment)
	}
	for _, name := range harness.HAPlanes {
		if got := c.Shell(t, name, "tr '\\0' '\\n' </proc/$(systemctl show --property=MainPID --value kube-apiserver)/cmdline"); !strings.Contains(got, fmt.Sprintf("--event-ttl=%dh0m0s", hours)) {
			t.Errorf("the API server on %s runs with\n%s", name, got)
		}
	}
	for _, unit := range harness.ChangedProcesses(t, before, c.Processes(t, harness.HAHosts)) {
		if !strings.HasSuffix(unit, "/kube-apiserver") {
			t.Errorf("%s was restarted by a change of the API servers' arguments", unit)
		}
	}
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
}

// crashingScheduler gives the schedulers an argument that they take and cannot start with: one ends
// repeatedly, which is seen long before the time of its gate is over, and is put back.
func crashingScheduler(t *testing.T, c *harness.Cluster) {
	const at = "    version: " + harness.KubernetesVersion + "\n"
	const bad = at + "    schedulerArgs: {tls-min-version: VersionTLS99}\n"
	before := c.Processes(t, harness.HAHosts)
	c.Edit(t, at, bad)
	began := time.Now()
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 1).Says(t, "kube-scheduler is in a crash loop", "unknown tls version",
		harness.HAPlanes[0]+" was rolled back and is healthy again")
	if took := time.Since(began); took > 110*time.Second {
		t.Errorf("it took %v", took)
	}
	c.Edit(t, bad, at)
	for _, unit := range harness.ChangedProcesses(t, before, c.Processes(t, harness.HAHosts)) {
		if unit != harness.HAPlanes[0]+"/kube-scheduler" {
			t.Errorf("%s was restarted", unit)
		}
	}
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
}

// readyWatch asks all API servers for /readyz ten times a second.
type readyWatch struct {
	stop func()
	bad  []string // moments with more than one away, for people
}

func watchReadyz(t *testing.T, c *harness.Cluster) *readyWatch {
	w := &readyWatch{}
	w.stop = load.Every(t.Context(), 100*time.Millisecond, func(ctx context.Context) {
		if away := away(ctx, c); len(away) > 1 && ctx.Err() == nil {
			w.bad = append(w.bad, time.Now().Format(time.TimeOnly)+" "+strings.Join(away, "; "))
		}
	})
	return w
}

// ready is what is asked for: without the checks of etcd, which fail on all servers at the same
// time when the machine is busy, and say nothing about restarts.
const ready = "/readyz?exclude=etcd&exclude=etcd-readiness"

// away asks all API servers at the same time and gives those that are not ready.
func away(ctx context.Context, c *harness.Cluster) []string {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	out := make([]string, len(harness.HAPlanes))
	var wg sync.WaitGroup
	for i, name := range harness.HAPlanes {
		wg.Go(func() {
			if code, body, err := c.GetAnonymously(ctx, name, ready); err != nil || code != http.StatusOK {
				out[i] = fmt.Sprintf("%s: %d %v %s", name, code, err, failedChecks(body))
			}
		})
	}
	wg.Wait()
	return slices.DeleteFunc(out, func(s string) bool { return s == "" })
}

// failedChecks gives the lines of a /readyz that name what is not good.
func failedChecks(body string) string {
	var out []string
	for line := range strings.Lines(body) {
		if strings.HasPrefix(line, "[-]") {
			out = append(out, strings.TrimSpace(line))
		}
	}
	return strings.Join(out, ", ")
}

func (w *readyWatch) end() []string {
	w.stop()
	return w.bad
}
