package view

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/charmbracelet/x/ansi"

	"clusterctl/provision/event"
	"clusterctl/provision/remedy"
)

// Progress shows the events of long work on w until stop is called: as one JSON object a line
// ([ProgressLine]); on a terminal as a live region with the phases and hosts at work; elsewhere
// as plain lines with a heartbeat. Share w with logs by giving both the same *Console.
// stop may be called more than once; events that come later are still printed, without a
// region. A write error is dropped: progress must not stop the work.
func Progress(w io.Writer, terminal bool, format Format) (event.Sink, func()) {
	console, ok := w.(*Console)
	if !ok {
		console = NewConsole(w)
	}
	switch {
	case format == JSON:
		return start(jsonProgress{w: console}, 0)
	case terminal && os.Getenv("TERM") != "dumb":
		return start(&liveProgress{console: console, color: palette(wantsColor(w))}, frameTime)
	}
	return start(&plainProgress{w: console}, heartbeatTime)
}

// Notes shows single notes and warnings on w at any time, before, during and after what Progress shows.
func Notes(w io.Writer, format Format) event.Sink {
	if format == JSON {
		return event.Func((&progress{renderer: jsonProgress{w: w}}).emit)
	}
	return event.Func((&progress{renderer: &plainProgress{w: w}}).emit)
}

// renderer shows events. Its methods are never called at the same time.
type renderer interface {
	event(e event.Event)
	tick(now time.Time) // called at a fixed interval until close
	close()
}

// progress feeds a renderer with events and ticks.
type progress struct {
	mu       sync.Mutex
	renderer renderer
}

// start ticks r each interval, unless that is zero, until stop is called.
func start(r renderer, interval time.Duration) (sink event.Sink, stop func()) {
	p := &progress{renderer: r}
	quit, finished := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(finished)
		p.ticks(interval, quit)
	}()
	return event.Func(p.emit), sync.OnceFunc(func() {
		close(quit)
		<-finished
		p.mu.Lock()
		defer p.mu.Unlock()
		p.renderer.close()
	})
}

var errInterrupted = errors.New("interrupted")

func (p *progress) emit(e event.Event) {
	if e.Time.IsZero() {
		e.Time = time.Now()
	}
	if errors.Is(e.Err, context.Canceled) {
		e.Err = errInterrupted
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.renderer.event(e)
}

func (p *progress) ticks(interval time.Duration, quit <-chan struct{}) {
	if interval == 0 {
		return
	}
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case <-quit:
			return
		case now := <-ticker.C:
			p.mu.Lock()
			p.renderer.tick(now)
			p.mu.Unlock()
		}
	}
}

// waitFresh is how long a wait that is not reported again counts as going on: events tell that
// a condition is not good yet, but not that it has become good.
const waitFresh = 15 * time.Second

// work is what is in progress, built from events.
type work struct {
	phases   []*phaseWork // in the order of their start
	transfer event.Event  // the latest
}

// transferring reports whether the latest transfer event is still current.
func (w *work) transferring(now time.Time) bool {
	return w.transfer.Text != "" && now.Sub(w.transfer.Time) < 1500*time.Millisecond
}

// phaseWork is a phase that runs.
type phaseWork struct {
	name        string
	start       time.Time
	total, done int // steps
	position    event.Position
	rollout     *event.Progress // the latest; may be nil
	failed      bool            // a step has reported an error
	steps       []stepWork      // running, by host
	waits       []waitWork      // gates that are not good, by host and text
}

type stepWork struct {
	host, text string
	start      time.Time
}

type waitWork struct {
	host, text string
	err        error // the last one, may be nil
	start      time.Time
	seen       time.Time
}

// apply changes the state by one event. It returns the phase that e is about, also when e ends
// it, and nil for an event outside of phases. started is when the step that e ends began.
func (w *work) apply(e event.Event) (phase *phaseWork, started time.Time) {
	switch e.Kind {
	case event.PhaseStart:
		phase = w.phase(e)
		phase.total, phase.position = e.Total, e.Position
	case event.PhaseEnd:
		phase = w.phase(e)
		w.phases = slices.DeleteFunc(w.phases, func(p *phaseWork) bool { return p == phase })
	case event.StepStart:
		phase = w.phase(e)
		phase.begin(e)
	case event.StepEnd:
		phase = w.phase(e)
		started = phase.end(e)
	case event.Wait:
		phase = w.phase(e)
		phase.wait(e)
	case event.Rollout:
		phase = w.phase(e)
		phase.roll(e.Progress)
	case event.Transfer:
		w.transfer = e
	}
	return phase, started
}

// phase finds e's phase, or begins it: steps may be reported without a PhaseStart.
func (w *work) phase(e event.Event) *phaseWork {
	for _, p := range w.phases {
		if p.name == e.Phase {
			return p
		}
	}
	p := &phaseWork{name: e.Phase, start: e.Time}
	w.phases = append(w.phases, p)
	return p
}

func (p *phaseWork) begin(e event.Event) {
	p.calm(e.Host)
	if len(p.steps) == 0 { // The next batch starts only after the gates of the previous one have passed.
		p.waits = nil
	}
	p.steps = append(p.steps, stepWork{e.Host, e.Text, e.Time})
	slices.SortStableFunc(p.steps, func(a, b stepWork) int { return cmp.Compare(a.host, b.host) })
}

// end removes the step and returns when it began. Steps of one host end in any order; a text
// that is not known ends the host's oldest step.
func (p *phaseWork) end(e event.Event) time.Time {
	p.done++
	p.failed = p.failed || e.Err != nil
	p.calm(e.Host)
	i := slices.IndexFunc(p.steps, func(s stepWork) bool { return s.host == e.Host && s.text == e.Text })
	if i < 0 {
		i = slices.IndexFunc(p.steps, func(s stepWork) bool { return s.host == e.Host })
	}
	if i < 0 {
		return e.Time
	}
	start := p.steps[i].start
	p.steps = slices.Delete(p.steps, i, i+1)
	return start
}

// endedEmpty reports whether e ends a phase that had no steps and took no noticeable time.
func (p *phaseWork) endedEmpty(e event.Event) bool {
	return e.Err == nil && p.total == 0 && p.done == 0 && tookOf(e, p.start) < time.Second
}

// calm forgets the waits of a host that continues.
func (p *phaseWork) calm(host string) {
	p.waits = slices.DeleteFunc(p.waits, func(w waitWork) bool { return w.host == host })
}

func (p *phaseWork) wait(e event.Event) {
	i := slices.IndexFunc(p.waits, func(w waitWork) bool { return w.host == e.Host && w.text == e.Text })
	if i < 0 {
		p.waits = append(p.waits, waitWork{host: e.Host, text: e.Text, start: e.Time})
		slices.SortStableFunc(p.waits, func(a, b waitWork) int {
			return cmp.Or(cmp.Compare(a.host, b.host), cmp.Compare(a.text, b.text))
		})
		i = slices.IndexFunc(p.waits, func(w waitWork) bool { return w.host == e.Host && w.text == e.Text })
	}
	p.waits[i].err, p.waits[i].seen = e.Err, e.Time
}

// freshWaits is the waits that are not over.
func (p *phaseWork) freshWaits(now time.Time) []waitWork {
	var fresh []waitWork
	for _, w := range p.waits {
		if now.Sub(w.seen) <= waitFresh {
			fresh = append(fresh, w)
		}
	}
	return fresh
}

// frameTime is how often the live region is drawn.
const frameTime = 125 * time.Millisecond

// liveProgress keeps what is in progress in the console's live region. What is over, and what a person
// should see later, becomes a permanent line above it.
type liveProgress struct {
	console *Console
	color   palette
	work    work
	closed  bool
}

func (p *liveProgress) event(e event.Event) {
	phase, started := p.work.apply(e)
	if text := p.permanent(e, phase, started); text != "" {
		p.draw(text, e.Time)
	}
}

func (p *liveProgress) tick(now time.Time) { p.draw("", now) }

func (p *liveProgress) close() {
	p.closed = true
	p.draw("", time.Time{})
}

func (p *liveProgress) draw(text string, now time.Time) {
	var region []string
	if !p.closed {
		region = p.region(now, p.console.terminalSize().width, p.console.terminalSize().height-1)
	}
	_ = p.console.update(text, region) // see Progress on write errors
}

// permanent is the line that stays for an event, or "".
func (p *liveProgress) permanent(e event.Event, phase *phaseWork, started time.Time) string {
	var mark, text string
	switch {
	case e.Kind == event.PhaseEnd && phase.endedEmpty(e):
		return ""
	case e.Kind == event.PhaseEnd && e.Err != nil:
		mark, text = p.color.red("✗"), p.color.bold(oneLine(e.Phase))+" "+oneLine(phaseEndText(e, phase))
	case e.Kind == event.PhaseEnd:
		mark, text = p.color.green("✓"), p.color.bold(oneLine(e.Phase))+" "+oneLine(phaseEndText(e, phase))
	case e.Kind == event.StepEnd && e.Err != nil:
		mark, text = p.color.red("✗"), oneLine(joinHost(e.Host, e.Text)+": "+stepFailure(e))
	case e.Kind == event.StepEnd && tookOf(e, started) >= notableTime:
		mark, text = " ", p.color.faint(oneLine(joinHost(e.Host, e.Text))+" "+humanDuration(tookOf(e, started)))
	case e.Kind == event.Note:
		mark, text = " ", firstThenIndented(problemOf(e))
	case e.Kind == event.Warning:
		mark, text = p.color.yellow("!"), firstThenIndented(problemOf(e))
	default:
		return ""
	}
	return mark + " " + text + "\n"
}

// firstThenIndented keeps the lines of a problem under each other behind a mark.
func firstThenIndented(p remedy.Problem) string {
	return strings.TrimSpace(Output{}.cause("  ", p.Statement()) + Output{}.steps("  ", p.Steps))
}

// region is the live lines: phases, below each what it waits for and what its hosts do. When
// they are more than height the last one says how many are omitted.
func (p *liveProgress) region(now time.Time, width, height int) []string {
	var out []string
	if p.work.transferring(now) {
		out = append(out, "  "+p.work.transfer.Text)
	}
	for _, phase := range p.work.phases {
		out = append(out, p.phaseLine(phase, now))
		for _, line := range phase.rolloutLines() {
			out = append(out, "    "+oneLine(line))
		}
		for _, w := range phase.freshWaits(now) {
			out = append(out, p.waitLines(w, now, width)...)
		}
		for _, s := range phase.steps {
			out = append(out, fmt.Sprintf("    %s %s", oneLine(joinHost(s.host, s.text)), p.color.faint(wholeSeconds(now.Sub(s.start)))))
		}
	}
	if height = max(1, height); len(out) > height {
		left := len(out) - height + 1
		out = append(out[:height-1], p.color.faint(fmt.Sprintf("    … and %d more", left)))
	}
	return out
}

// waitLines wraps a wait, because the console cuts long lines and the reason comes last.
func (p *liveProgress) waitLines(w waitWork, now time.Time, width int) (out []string) {
	const indent, elapsed = "    ", len(" 10m10s ")
	for line := range strings.SplitSeq(ansi.Wrap(oneLine(waitText(w)), width-len(indent)-elapsed, ""), "\n") {
		out = append(out, indent+p.color.yellow(line))
	}
	out[len(out)-1] += " " + p.color.faint(wholeSeconds(now.Sub(w.start)))
	return out
}

func (p *liveProgress) phaseLine(phase *phaseWork, now time.Time) string {
	frames := []rune("⠋⠙⠹⠸⠼⠴⠦⠧⠇⠏")
	frame := frames[now.UnixMilli()/frameTime.Milliseconds()%int64(len(frames))]
	line := fmt.Sprintf("%c %s", frame, p.color.bold(oneLine(phase.name)))
	if phase.total > 0 {
		line += fmt.Sprintf(" %d/%d", phase.done, phase.total)
	}
	return line + " " + p.color.faint(wholeSeconds(now.Sub(phase.start))+positionText(phase.position))
}

func positionText(p event.Position) string {
	if p.Of < 2 {
		return ""
	}
	return fmt.Sprintf(" (phase %d of %d)", p.Number, p.Of)
}
