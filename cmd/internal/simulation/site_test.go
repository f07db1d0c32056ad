// The world negotiates X25519, so the clients' other key shares would only cost time.
//go:debug tlsmlkem=0

package simulation

import (
	"context"
	"errors"
	"io"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"runtime/pprof"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	"clusterctl/cmd/internal/cli"
	"clusterctl/e2e/history"
	"clusterctl/e2e/sim"
	"clusterctl/e2e/world"
)

var versions = [2]string{"v1.36.8", "v1.37.4"}

// site runs the CLI in this process.
type site struct {
	*world.World
	t             *testing.T
	addresses     map[string]netip.Addr
	dir, login    string
	version, more string                   // of the spec that layOut writes
	watch         func(change string)      // may be nil
	beforeStep    func()                   // may be nil
	interrupt     func()                   // cancels the running command, as a signal does
	answers       []string                 // what the operator types; nil: there is no terminal
	slow          map[string]time.Duration // see world.Session
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// simulate runs a test under a fake clock, and ends the process: the CLI leaves goroutines behind, as it may.
func simulate(t *testing.T, machines []string, test func(*testing.T, *site)) {
	runtime.GOMAXPROCS(1) // Goroutine order varies less.
	// client-go limits the rate of its error log. The limiter starts at the real time, and would sleep until the fake clock reaches it.
	utilruntime.ErrorHandlers = nil
	dir := t.TempDir()
	t.Setenv("HOME", dir)
	t.Setenv("CLUSTERCTL_CACHE", dir)
	for _, version := range versions {
		_, err := sim.WriteTinyBundle(filepath.Join(dir, "bundles"), version, "arm64") // This machine must not run its binaries.
		must(t, err)
	}
	recorded, err := sim.Machine("../../..")
	must(t, errors.Join(err, os.Mkdir(filepath.Join(dir, "cluster"), 0o700)))
	synctest.Test(t, func(t *testing.T) {
		defer func() {
			if cause := recover(); cause != nil {
				t.Errorf("invariant: nothing panics: %v\n%s", cause, debug.Stack())
			}
			_ = os.RemoveAll(filepath.Dir(dir))
			pprof.StopCPUProfile()
			syscall.Exit(map[bool]int{true: 1}[t.Failed()])
		}()
		<-time.After(time.Until(time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)))
		s := &site{World: world.New(dir, recorded), t: t, addresses: map[string]netip.Addr{}, dir: filepath.Join(dir, "cluster"), login: "user: root", version: versions[0]}
		for _, name := range machines {
			s.addresses[name] = s.Add(name)
		}
		test(t, s)
	})
}

var machines = slices.Concat(history.Planes, history.Workers)

// scenario simulates a test in a process of its own.
func scenario(t *testing.T, test func(*testing.T, *site)) {
	if os.Getenv("OWN_PROCESS") != "" {
		simulate(t, machines, test)
	}
	t.Parallel()
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), "OWN_PROCESS=1")
	if slices.Contains(os.Args, "-update") {
		cmd.Args = append(cmd.Args, "-update")
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v:\n%s", err, out)
	}
}

func (s *site) Address(name string) netip.Addr { return s.addresses[name] }

func (s *site) BeforeEachStep(do func()) { s.beforeStep = do }

// output may be written after its command has ended.
type output struct {
	mu   sync.Mutex
	text strings.Builder
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if os.Getenv("VERBOSE") != "" {
		_, _ = os.Stdout.Write(p)
	}
	return o.text.Write(p)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

// terminal answers each prompt with the site's next answer.
type terminal struct {
	site *site
	*output
}

func (terminal) IsTerminal() bool { return true }

func (t terminal) Read(p []byte) (int, error) {
	if len(t.site.answers) == 0 {
		return 0, io.EOF
	}
	n := copy(p, t.site.answers[0]+"\n")
	t.site.answers = t.site.answers[1:]
	return n, nil
}

// Run kills a run by cutting its connections, and by discarding what it writes to its state afterwards.
func (s *site) Run(dir string, args []string, during *history.Interruption) history.Result {
	ctx, cancel := context.WithTimeout(s.t.Context(), 24*time.Hour)
	session := s.Connect()
	session.Slow, s.interrupt = s.slow, cancel
	var steps atomic.Int64
	var killed atomic.Bool
	session.Before = func(host, change string) {
		if s.watch != nil {
			s.watch(host + ": " + change)
		}
		if s.beforeStep != nil && ctx.Err() == nil {
			s.beforeStep()
		}
		switch {
		case during == nil || steps.Add(1) != int64(during.After):
		case during.Do != nil:
			during.Do()
		default:
			<-time.After(time.Nanosecond) // The clock advances only when no file is being written.
			must(s.t, history.Copy(dir+".killed", dir))
			killed.Store(true)
			session.Cut()
			cancel()
		}
	}
	var stdout, stderr output
	streams := cli.Streams{In: strings.NewReader(""), Out: &stdout, Err: &stderr, Network: session}
	if s.answers != nil {
		streams.In = terminal{s, &stderr}
		streams.Err = terminal{s, &stderr}
	}
	code := cli.Execute(ctx, args, streams)
	session.Cut()
	cancel()
	if <-time.After(time.Second); killed.Load() {
		code = history.Killed
		must(s.t, history.Copy(dir, dir+".killed"))
	}
	return history.Result{Code: code, Stdout: stdout.String(), Stderr: stderr.String()}
}
