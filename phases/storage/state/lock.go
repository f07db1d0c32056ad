package state

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"sync"
	"syscall"
	"time"

	"clusterctl/provision/file"
	"clusterctl/provision/remedy"
)

// Holder says who holds a lock and what for.
type Holder struct {
	User    string    `json:"user"`
	Machine string    `json:"machine"`
	PID     int       `json:"pid"`
	Since   time.Time `json:"since"`
	Command string    `json:"command"`
}

func (h Holder) String() string {
	if h.PID == 0 {
		return "another clusterctl process that has just started"
	}
	return fmt.Sprintf("%s@%s (process %d) since %s, running %q", h.User, h.Machine, h.PID, h.Since.Format(time.RFC3339), h.Command)
}

// Over reports whether the holder was a process of this machine that has ended. Elsewhere its lock may be held still: a
// host does not notice at once that a link is gone. Names of machines are not unique, so this proves nothing for good.
func (h Holder) Over() bool {
	here, err := os.Hostname()
	return err == nil && h.Machine == here && h.PID > 0 && errors.Is(syscall.Kill(h.PID, 0), syscall.ESRCH)
}

// LockedError says that another run holds the lock.
type LockedError struct {
	Path   string
	OnHost bool   // and not of this machine's state directory: it can be released
	Holder Holder // zero when it could not be read
}

func (e *LockedError) Error() string { return e.Explain().Error() }

// Explain implements remedy.Explainer.
func (e *LockedError) Explain() remedy.Problems {
	return remedy.Problems{remedy.Problemf("%s is locked by %s", e.Path, e.Holder).With(e.remedy())}
}

func (e *LockedError) remedy() remedy.Steps {
	if e.OnHost {
		return remedy.Do("wait for that run to finish, or release the lock").Run("clusterctl", "unlock", "SPEC")
	}
	return remedy.Do("wait for that run to finish, or stop its process to release the lock")
}

// ExitCode is what the program ends with.
func (e *LockedError) ExitCode() int { return 5 }

// LockLocal takes the lock that keeps two runs on this machine apart, or gives a *LockedError at
// once. It is not for other machines: they meet at the lock on the control planes. It makes the state
// directory. unlock may be called more than once.
func (d *Dir) LockLocal(ctx context.Context, who Holder) (unlock func(), err error) {
	if err := d.make(); err != nil {
		return nil, err
	}
	text, err := json.Marshal(who)
	if err != nil {
		return nil, fmt.Errorf("cannot lock: %w", err)
	}
	path := d.file(lockName)
	if err := d.tighten(path, fileMode); err != nil {
		return nil, fmt.Errorf("cannot lock: %w", err)
	}
	f, err := file.Lock(ctx, path, string(text), func(owner string) error { return &LockedError{Path: path, Holder: holder(owner)} })
	if err != nil {
		return nil, err
	}
	if err := d.removeLeftovers(); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return sync.OnceFunc(func() { f.Close() }), nil
}

// LockOwner tells who holds the lock that LockLocal takes; false when nobody does.
func (d *Dir) LockOwner() (Holder, bool, error) {
	owner, held, err := file.Owner(d.file(lockName))
	if err != nil {
		return Holder{}, false, fmt.Errorf("cannot lock: %w", err)
	}
	return holder(owner), held, nil
}

// holder reads the text of a lock; it is the zero Holder when that is not written yet.
func holder(text string) Holder {
	var h Holder
	if json.Unmarshal([]byte(text), &h) != nil {
		return Holder{}
	}
	return h
}
