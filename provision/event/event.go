// Package event is what long work reports while it runs. A Sink is the only way that
// packages below cmd speak to people.
package event

import (
	"time"

	"clusterctl/provision/remedy"
)

// Kind says what an event is about.
type Kind string

const (
	PhaseStart Kind = "phase-start" // a phase begins; Total steps will follow
	PhaseEnd   Kind = "phase-end"   // a phase is over; Took is set, Err when it stopped there
	StepStart  Kind = "step-start"  // a step begins on Host
	StepEnd    Kind = "step-end"    // a step is over on Host; Err when it went wrong
	Wait       Kind = "wait"        // a gate is not good yet; Text is the condition, Err its last error
	Transfer   Kind = "transfer"    // artifacts are being transferred; Text is the progress, repeated every second
	Rollout    Kind = "rollout"     // a host of a rolling change has reached another stage; Progress is set
	Note       Kind = "note"        // something worth a line
	Warning    Kind = "warning"     // something a person should look at
)

// Event is one report. Text is for people and never holds a secret.
type Event struct {
	Time     time.Time
	Kind     Kind
	Phase    string
	Host     string // empty for the cluster as a whole
	Text     string
	Total    int // PhaseStart: steps to come
	Took     time.Duration
	Err      error
	Steps    remedy.Steps // Note, Warning: what to do about it
	Progress *Progress
	Position Position // PhaseStart: zero for a phase without steps
}

// Position is the place of a phase among those of a run that have steps.
type Position struct {
	Number int `json:"number"`
	Of     int `json:"of"`
}

// Progress says how far a rolling change has come.
type Progress struct {
	Done        int               `json:"hostsDone"`
	Total       int               `json:"hostsTotal"`
	Current     map[string]string `json:"current"`               // the stage of each host that is being changed
	SecondsLeft int               `json:"secondsLeft,omitempty"` // estimated from the hosts that are done
}

// Sink takes events. It is safe for concurrent use and does not block for long.
type Sink interface{ Emit(Event) }

// Func makes a function a Sink.
type Func func(Event)

// Emit calls f.
func (f Func) Emit(e Event) { f(e) }

// Discard takes events and drops them.
var Discard Sink = Func(func(Event) {})

// About returns a note or a warning for a problem.
func About(kind Kind, phase string, p remedy.Problem) Event {
	return Event{Time: time.Now(), Kind: kind, Phase: phase, Text: p.Statement(), Steps: p.Steps}
}

// Message returns the text followed by the steps.
func (e Event) Message() string { return remedy.Problem{Cause: e.Text, Steps: e.Steps}.String() }
