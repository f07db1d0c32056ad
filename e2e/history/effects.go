package history

import "fmt"

// Effects counts how much of a history has tested something.
type Effects struct {
	Actions, Changed, Refused int // an action that does neither is idle
	Interruptions, Fired      int
}

// Add adds the counts of another history.
func (e *Effects) Add(o Effects) {
	*e = Effects{e.Actions + o.Actions, e.Changed + o.Changed, e.Refused + o.Refused, e.Interruptions + o.Interruptions, e.Fired + o.Fired}
}

// Summary returns the shares as a sentence.
func (e Effects) Summary() string {
	percent := func(part, all int) int { return 100 * part / max(all, 1) }
	return fmt.Sprintf("%d%% of %d actions took effect (%d changed something, and %d met a refusal), and %d%% of %d interruptions fired",
		percent(e.Changed+e.Refused, e.Actions), e.Actions, e.Changed, e.Refused, percent(e.Fired, e.Interruptions), e.Interruptions)
}

// writeEvery is the number of a command's steps between two writes of the tenant.
const writeEvery = 24

// beforeStep counts a step, and lets the tenant write during the command. The steps of several hosts run concurrently.
func (p *Player) beforeStep() {
	if p.steps.Add(1)%writeEvery == 3 && !p.restoring && p.writing.TryLock() {
		defer p.writing.Unlock()
		p.eachServer(p.spec.planes, p.write)
	}
}

// count plays an action, and records whether it took effect.
func (p *Player) count(play func()) {
	interruption, changes, backup := p.during, p.changes, p.backup.path
	p.steps.Store(0)
	if interruption != nil {
		p.Effects.Interruptions++
		if do := interruption.Do; do != nil {
			interruption.Do = func() { p.Effects.Fired++; do() }
		}
	}
	play()
	p.T.Logf("%d steps", p.steps.Load())
	if p.Effects.Actions++; p.steps.Load() > 0 || p.changes > changes || p.backup.path != backup {
		p.Effects.Changed++
	} else if p.last.Code != 0 {
		p.Effects.Refused++
	}
}
