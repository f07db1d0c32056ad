package state

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
	"sync"
	"time"
)

// Results that begin and end a run in the journal; those of steps are free.
const (
	Started     = "started"
	Done        = "done"
	Failed      = "failed"
	Interrupted = "interrupted"
	Stopped     = "stopped" // by a deadline or a pause
)

// Entry is one line of the journal. It never holds a secret: step is a resource's title.
type Entry struct {
	Time    time.Time `json:"time"`
	Run     string    `json:"run"` // id of the run
	Command string    `json:"command,omitempty"`
	Phase   string    `json:"phase,omitempty"`
	Host    string    `json:"host,omitempty"`
	Step    string    `json:"step,omitempty"`
	Result  string    `json:"result"`
	Error   string    `json:"error,omitempty"`

	Origin     Origin      `json:"origin,omitzero"`  // on the first entry of a run
	Rollout    Rollout     `json:"rollout,omitzero"` // on the first entry of a run
	Purpose    Purpose     `json:"intent,omitzero"`  // on the first entry of a run
	Content    Content     `json:"content,omitzero"` // on the first entry of a run
	Credential *Credential `json:"credential,omitempty"`
	Signatures string      `json:"signatures,omitempty"` // of Rollout.Resume and Request, in base64 and separated by spaces
}

// Rollout describes a run that may disrupt nodes.
type Rollout struct {
	Resume     string `json:"resume,omitempty"` // the command that continues the run, with SpecPlaceholder
	PauseAfter string `json:"pauseAfter,omitempty"`
	Request    string `json:"request,omitempty"` // see EncodeRequest; earlier releases wrote none
}

// SpecPlaceholder stands for the path of the spec, which differs between machines.
const SpecPlaceholder = "SPEC"

// ofRun says that the entry is about the run as a whole.
func (e Entry) ofRun() bool { return e.Phase == "" && e.Host == "" && e.Step == "" }

// Journal is the history of runs, one JSON object a line, only ever appended to. Package
// pending reads the beginnings and ends of runs; the steps are for people. It is safe for concurrent use.
type Journal struct {
	// Origin is written with the first entry of a run.
	Origin Origin
	// Rollout, Purpose and Content are written by Begin.
	Rollout Rollout
	Purpose Purpose
	Content Content

	dir *Dir

	mu      sync.Mutex
	file    *os.File  // opened by the first write
	run     []byte    // the lines of this run, where the state is shared
	version string    // of its file there
	due     time.Time // when the next step is uploaded
}

// Journal gives the journal without touching it. The error is for a state directory that
// cannot be used at all.
func (d *Dir) Journal() (*Journal, error) {
	if err := d.check(); err != nil {
		return nil, err
	}
	return &Journal{dir: d}, nil
}

// Begin writes that a run starts; it is on disk when Begin returns, so that a run that was cut
// off leaves a trace.
func (j *Journal) Begin(at time.Time, run, command string) error {
	return j.put(j.dir.withSignature(Entry{Time: at, Run: run, Command: command, Result: Started, Origin: j.Origin, Rollout: j.Rollout, Purpose: j.Purpose, Content: j.Content}), true)
}

// Step writes what a step came to.
func (j *Journal) Step(e Entry) error { return j.put(e, false) }

// End writes how a run ended and makes everything before it safe on disk. cause may be nil.
func (j *Journal) End(at time.Time, run, command, result string, cause error) error {
	e := Entry{Time: at, Run: run, Command: command, Result: result}
	if cause != nil {
		e.Error = cause.Error()
	}
	return j.put(e, true)
}

// Record writes an action that changes no host, such as issuing a credential, as a run of one entry. LastRun skips it.
func (j *Journal) Record(e Entry) error {
	e.Result, e.Origin = Done, j.Origin
	return j.put(e, true)
}

// Close ends writing; a later write opens the file again.
func (j *Journal) Close() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.file == nil {
		return nil
	}
	f := j.file
	j.file = nil
	return f.Close()
}

func (j *Journal) put(e Entry, flush bool) error {
	line, err := json.Marshal(e)
	if err != nil {
		return fmt.Errorf("journal: %w", err)
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.file == nil {
		if err := j.open(); err != nil {
			return fmt.Errorf("journal: %w", err)
		}
	}
	if _, err := j.file.Write(append(line, '\n')); err != nil { // one write: lines never mix
		return fmt.Errorf("journal: %w", err)
	}
	if flush {
		if err := j.file.Sync(); err != nil {
			return fmt.Errorf("journal: %w", err)
		}
	}
	return j.share(e.Run, line, flush)
}

// open opens for appending, on a new line also when the last one was cut by a crash.
func (j *Journal) open() error {
	if err := j.dir.make(); err != nil {
		return err
	}
	name := journalName
	if j.dir.Shared != nil {
		name = journalCopyName
	}
	f, err := j.dir.openPrivate(name, os.O_RDWR|os.O_APPEND)
	if err != nil {
		return err
	}
	if err := endLine(f); err != nil {
		return errors.Join(err, f.Close())
	}
	j.file = f
	return nil
}

func endLine(f *os.File) error {
	info, err := f.Stat()
	if err != nil || info.Size() == 0 {
		return err
	}
	last := make([]byte, 1)
	if _, err := f.ReadAt(last, info.Size()-1); err != nil {
		return err
	}
	if last[0] == '\n' {
		return nil
	}
	_, err = f.Write([]byte{'\n'})
	return err
}

// Read calls each with all entries, oldest first, until it gives false. A line that cannot be
// read is omitted: it was cut by a crash.
func (j *Journal) Read(each func(Entry) bool) error {
	if j.dir.Shared != nil {
		return j.readShared(each)
	}
	f, err := os.Open(j.dir.file(journalName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("journal: %w", err)
	}
	defer f.Close()
	_, err = j.readEntries(f, each)
	return err
}

// readEntries is Read for one file; it also gives false when each did.
func (j *Journal) readEntries(from io.Reader, each func(Entry) bool) (bool, error) {
	r := bufio.NewReader(from)
	for {
		line, err := r.ReadBytes('\n')
		var e Entry
		if len(bytes.TrimSpace(line)) > 0 && json.Unmarshal(line, &e) == nil && !each(j.dir.authentic(e).inert()) {
			return false, nil
		}
		if err == io.EOF {
			return true, nil
		}
		if err != nil {
			return false, fmt.Errorf("journal: %w", err)
		}
	}
}

// Run is what the journal knows of one run.
type Run struct {
	ID, Command string
	Started     time.Time
	Ended       time.Time // zero: it never ended, it was cut off or still continues
	Result      string    // Done, Failed, Interrupted, Stopped; empty while Ended is zero
	Error       string
	Origin      Origin
	Rollout     Rollout
	Steps       int      // steps that were written
	Last        Entry    // the last of them
	Restarted   []string // the hosts on which a step restarted a unit
}

// Finished says whether the run came to an end by itself.
func (r Run) Finished() bool { return !r.Ended.IsZero() }

// LastRun gives the run that began last; false when there was none.
func (j *Journal) LastRun() (Run, bool, error) {
	runs, err := j.RunsFrom(func(Run) bool { return true })
	if len(runs) == 0 {
		return Run{}, false, err
	}
	return runs[0], true, err
}

// RunsFrom returns the last run that satisfies a condition and all later ones, or all runs if none does. The oldest is first.
func (j *Journal) RunsFrom(first func(Run) bool) ([]Run, error) {
	var runs runList
	var err error
	if j.dir.Shared == nil {
		err = j.Read(runs.add)
	} else {
		var names []string
		names, err = j.sharedRuns()
		for i := len(names) - 1; i >= 0 && err == nil && !slices.ContainsFunc(runs, first); i-- {
			var earlier runList
			err = j.readFiles(names[i:i+1], earlier.add)
			runs = append(earlier, runs...)
		}
	}
	for i, run := range slices.Backward(runs) {
		if first(run) {
			return runs[i:], err
		}
	}
	return runs, err
}

// runList collects the runs that Begin has written.
type runList []Run

func (l *runList) add(e Entry) bool {
	if e.Result == Started && e.ofRun() {
		*l = append(*l, Run{ID: e.Run, Command: e.Command, Started: e.Time, Origin: e.Origin, Rollout: e.Rollout})
		return true
	}
	if len(*l) == 0 {
		return true
	}
	switch run := &(*l)[len(*l)-1]; {
	case e.Run != run.ID:
	case e.ofRun():
		run.Ended, run.Result, run.Error = e.Time, e.Result, e.Error
	default:
		run.Steps, run.Last = run.Steps+1, e
		if strings.HasPrefix(e.Step, "restart ") && e.Host != "" && !slices.Contains(run.Restarted, e.Host) {
			run.Restarted = append(run.Restarted, e.Host)
		}
	}
	return true
}

// journalPrefix is where a shared state has the journal: one file a run, so that runs of several
// machines never write the same.
const journalPrefix = "journal/"

// uploadInterval is the least time between two uploads of steps, which a killed run would otherwise lose.
const uploadInterval = 10 * time.Second

func journalFile(run string) string { return journalPrefix + run + ".jsonl" }

// isRun reports whether a file of the store is the journal of a run, and not the state of a cluster named journal.
func isRun(name string) bool {
	run, inside := strings.CutPrefix(name, journalPrefix)
	return inside && strings.HasSuffix(run, ".jsonl") && plainElement(run)
}

// share adds a line to the run's file in the store, which gets it when it must be safe, and otherwise at intervals.
func (j *Journal) share(run string, line []byte, flush bool) error {
	if j.dir.Shared == nil {
		return nil
	}
	j.run = append(append(j.run, line...), '\n')
	if !flush && time.Now().Before(j.due) {
		return nil
	}
	version, err := j.dir.Shared.Write(journalFile(run), j.run, j.version)
	if _, changed := errors.AsType[*ChangedError](err); changed { // An earlier upload may have succeeded unnoticed.
		if _, now, _ := j.dir.Shared.Read(journalFile(run)); now != "" {
			version, err = j.dir.Shared.Write(journalFile(run), j.run, now)
		}
	}
	if !flush {
		j.due = time.Now().Add(uploadInterval)
	}
	if _, removed := errors.AsType[*ChangedError](err); removed {
		return nil // with the whole state, by this very run: nobody else writes its file
	}
	if err != nil {
		return fmt.Errorf("journal: %w", err)
	}
	j.version = version
	return nil
}

// sharedRuns lists the files of all runs in the store, oldest first.
func (j *Journal) sharedRuns() ([]string, error) {
	names, err := j.dir.Shared.List(journalPrefix)
	if err != nil {
		return nil, fmt.Errorf("journal: %w", err)
	}
	return slices.DeleteFunc(names, func(name string) bool { return !isRun(name) }), nil
}

// readShared reads the runs of all machines, oldest first.
func (j *Journal) readShared(each func(Entry) bool) error {
	names, err := j.sharedRuns()
	if err != nil {
		return err
	}
	return j.readFiles(names, each)
}

func (j *Journal) readFiles(names []string, each func(Entry) bool) error {
	for _, name := range names {
		data, _, err := j.dir.Shared.Read(name) // empty: removed meanwhile
		if err != nil {
			return fmt.Errorf("journal: %w", err)
		}
		if more, err := j.readEntries(bytes.NewReader(data), each); err != nil || !more {
			return err
		}
	}
	return nil
}
