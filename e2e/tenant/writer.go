package tenant

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"clusterctl/e2e/load"
)

const writeInterval = 100 * time.Millisecond

// Writer makes a numbered write at a fixed interval, and records the results. It is safe for concurrent use.
type Writer struct {
	put func(ctx context.Context, n int) error

	mu           sync.Mutex
	attempts     int
	acknowledged []int
	lastWrite    time.Time
	period       Period
}

// Period is what the writer saw between two calls of EndPeriod.
type Period struct {
	Acknowledged, Failed int
	LongestGap           time.Duration // between two acknowledged writes
	GapEnd               time.Time
}

func (p Period) String() string {
	return fmt.Sprintf("%d writes acknowledged, %d failed, longest gap %v until %s",
		p.Acknowledged, p.Failed, p.LongestGap.Round(time.Millisecond), p.GapEnd.UTC().Format(time.TimeOnly))
}

// NewWriter returns a writer that calls put for each write.
func NewWriter(put func(ctx context.Context, n int) error) *Writer {
	return &Writer{put: put, lastWrite: time.Now()}
}

// Start writes until stop is called.
func (w *Writer) Start(ctx context.Context) (stop func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lastWrite = time.Now()
	return load.Every(ctx, writeInterval, w.write)
}

func (w *Writer) write(ctx context.Context) {
	w.mu.Lock()
	w.attempts++
	n := w.attempts
	w.mu.Unlock()
	err := w.put(ctx, n)
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case err == nil:
		w.acknowledged = append(w.acknowledged, n)
		w.period.Acknowledged++
		w.noteGap()
		w.lastWrite = time.Now()
	case ctx.Err() == nil:
		w.period.Failed++
	}
}

// noteGap must be called with the mutex held.
func (w *Writer) noteGap() {
	if gap := time.Since(w.lastWrite); gap > w.period.LongestGap {
		w.period.LongestGap, w.period.GapEnd = gap, time.Now()
	}
}

// EndPeriod returns what happened since its last call. A gap that is still open counts in this period and in the next.
func (w *Writer) EndPeriod() Period {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.noteGap()
	ended := w.period
	w.period = Period{}
	return ended
}

// Acknowledged returns the numbers of all acknowledged writes.
func (w *Writer) Acknowledged() []int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.acknowledged)
}
