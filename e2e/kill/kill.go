// Package kill runs the program under test and disturbs it at moments that chance picks: it is ended with SIGKILL or
// with Ctrl-C, or something is done to what it works with.
package kill

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"strings"
	"sync"
	"time"
)

// Up is the command under test.
type Up struct {
	Program string
	Command string // default: up
	Spec    string
	Env     []string // beside this process's own
	Args    []string // beside those that every run has
}

// Moment is some time after the start, after a number of steps, or after the start of a phase.
type Moment struct {
	Phase string // if set, Steps is ignored
	Steps int
	Pause time.Duration
}

func (m Moment) String() string {
	if m.Phase != "" {
		return fmt.Sprintf("%v into phase %s", m.Pause.Round(time.Millisecond), m.Phase)
	}
	if m.Steps == 0 {
		return fmt.Sprintf("%v after the start", m.Pause.Round(time.Millisecond))
	}
	return fmt.Sprintf("%v after step %d", m.Pause.Round(time.Millisecond), m.Steps)
}

// Outcome is how a run ended.
type Outcome struct {
	Disturbed bool
	Lasted    time.Duration // from then to the end
	Code      int           // of the exit; -1 after a signal
	Steps     int           // that were over
	Phase     string        // the last that began
	Text      string        // what it said
}

// Run runs up to its end. When the moment has come before that, it calls disturb.
func (u Up) Run(ctx context.Context, m Moment, disturb func(*os.Process) error) (Outcome, error) {
	cmd := exec.CommandContext(ctx, u.Program, append([]string{cmp.Or(u.Command, "up"), u.Spec, "--yes", "-o", "json"}, u.Args...)...)
	cmd.Env = append(os.Environ(), u.Env...)
	w := newWatcher(m)
	cmd.Stderr, cmd.Stdout = w, io.Discard
	if err := cmd.Start(); err != nil {
		return Outcome{}, err
	}
	ended := make(chan struct{})
	disturbed := make(chan time.Time, 1)
	var failed error
	go func() {
		var at time.Time
		if w.wait(m, ended) {
			at, failed = time.Now(), disturb(cmd.Process)
		}
		disturbed <- at
	}()
	err := cmd.Wait()
	end := time.Now()
	close(ended)
	at := <-disturbed
	o := w.outcome()
	o.Code = cmd.ProcessState.ExitCode()
	if o.Disturbed = !at.IsZero(); o.Disturbed {
		o.Lasted = end.Sub(at)
	}
	if _, exit := errors.AsType[*exec.ExitError](err); exit {
		err = nil
	}
	return o, errors.Join(err, ctx.Err(), failed)
}

// Undisturbed runs up.
func (u Up) Undisturbed(ctx context.Context) (Outcome, error) {
	return u.Run(ctx, Moment{Steps: math.MaxInt}, nil)
}

// Resume is one bring-up with many kills.
type Resume struct {
	Up
	Kills int
	Steps int // of a whole bring-up: the kills are spread over them
	// More changes the spec when the cluster is up before all kills are spent.
	More func() error
	Log  func(format string, args ...any)
	Rand *rand.Rand
}

// interrupted is the exit code after Ctrl-C.
const interrupted = 130

// Run kills the program Kills times and lets it finish then. It gives how often the run after a kill
// continued from there: it is the same number when all is well.
func (r Resume) Run(ctx context.Context) (resumed int, err error) {
	work, first := r.Steps, r.Rand.IntN(2)
	for n := 0; n < r.Kills; {
		signal := []os.Signal{os.Kill, os.Interrupt}[(first+n)%2]
		m := r.moment(n, work)
		o, err := r.Up.Run(ctx, m, func(p *os.Process) error {
			if err := p.Signal(signal); !errors.Is(err, os.ErrProcessDone) {
				return err
			}
			return nil
		})
		killed := o.Disturbed && (o.Code == -1 || o.Code == interrupted)
		switch {
		case err != nil:
			return resumed, err
		case !killed && o.Code != 0:
			return resumed, fmt.Errorf("after %d kills up ended with %d:\n%s", n, o.Code, o.Text)
		case !killed:
			r.Log("up was done before kill %d", n+1)
			if err := r.More(); err != nil {
				return resumed, err
			}
			work = 0 // a change of the spec is a step or two
			continue
		}
		n++
		r.Log("kill %d of %d: %v %s, in phase %s after %d steps", n, r.Kills, signal, m, o.Phase, o.Steps)
		if n > 1 {
			resumed++
		}
	}
	o, err := r.Undisturbed(ctx)
	if err == nil && o.Code != 0 {
		err = fmt.Errorf("after %d kills up ended with %d:\n%s", r.Kills, o.Code, o.Text)
	}
	if err == nil && r.Kills > 0 {
		resumed++
	}
	return resumed, err
}

// moment picks when to kill: each fourth time in what comes before the first step, else after as many
// steps that the kills are spread over the whole work.
func (r Resume) moment(n, work int) Moment {
	if n%4 == 0 {
		return Moment{Pause: time.Duration(r.Rand.IntN(4000)) * time.Millisecond}
	}
	return Moment{Steps: 1 + r.Rand.IntN(max(1, 2*work/r.Kills)), Pause: time.Duration(r.Rand.IntN(300)) * time.Millisecond}
}

// watcher reads the lines of a run and counts its steps.
type watcher struct {
	target  int
	phase   string        // whose start is the target instead; empty once it has started
	reached chan struct{} // closed when as many steps are over

	mu      sync.Mutex
	rest    []byte
	text    strings.Builder
	current Outcome
}

func newWatcher(m Moment) *watcher {
	w := &watcher{target: m.Steps, reached: make(chan struct{})}
	if m.Phase != "" {
		w.phase, w.target = m.Phase, -1
	}
	if w.target == 0 {
		close(w.reached)
	}
	return w
}

// wait waits for the moment; it is false when the run ends before.
func (w *watcher) wait(m Moment, ended <-chan struct{}) bool {
	select {
	case <-w.reached:
	case <-ended:
		return false
	}
	pause := time.NewTimer(m.Pause) // a random moment is what this is for
	defer pause.Stop()
	select {
	case <-pause.C:
		return true
	case <-ended:
		return false
	}
}

// Write takes what the run says.
func (w *watcher) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.text.Write(p)
	w.rest = append(w.rest, p...)
	for {
		line, rest, found := bytes.Cut(w.rest, []byte("\n"))
		if !found {
			return len(p), nil
		}
		w.rest = rest
		w.line(line)
	}
}

func (w *watcher) line(line []byte) {
	var e struct{ Kind, Phase string }
	if json.Unmarshal(line, &e) != nil {
		return
	}
	switch e.Kind {
	case "phase-start":
		w.current.Phase = e.Phase
		if w.phase != "" && e.Phase == w.phase {
			w.phase = ""
			close(w.reached)
		}
	case "step-end":
		w.current.Steps++
		if w.current.Steps == w.target {
			close(w.reached)
		}
	}
}

func (w *watcher) outcome() Outcome {
	w.mu.Lock()
	defer w.mu.Unlock()
	o := w.current
	o.Text = w.text.String()
	return o
}
