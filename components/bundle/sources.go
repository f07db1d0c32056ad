package bundle

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"sync"
)

// Copy is a place that may have an artifact. It is not trusted: its content must match the manifest.
type Copy struct {
	Place string // for messages
	Open  func() (io.ReadCloser, error)
}

// supplier completes a described bundle on demand.
type supplier struct {
	ctx    context.Context
	copies func(Artifact) iter.Seq[Copy]

	mu      sync.Mutex
	results map[string]error // by SHA-256
}

// WithCopies returns a described bundle that takes each artifact, when it is first needed, from the first valid copy.
func (b *Bundle) WithCopies(ctx context.Context, copies func(Artifact) iter.Seq[Copy]) *Bundle {
	out := *b
	out.supplier = &supplier{ctx: ctx, copies: copies, results: map[string]error{}}
	return &out
}

// HasCopies reports whether the bundle came from WithCopies.
func (b *Bundle) HasCopies() bool { return b.supplier != nil }

// Fetch puts an artifact at its Path if the bundle came from WithCopies. Check and Open call it.
func (b *Bundle) Fetch(a Artifact) error {
	s := b.supplier
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	err, tried := s.results[a.SHA256]
	if !tried {
		err = s.fetch(b.store, a)
		s.results[a.SHA256] = err
	}
	return err
}

func (s *supplier) fetch(to store, a Artifact) error {
	if to.holds(a.SHA256, a.Size) == nil {
		return nil
	}
	errs := []error{fmt.Errorf("no valid copy of %s %s was found in the backup bucket or on the hosts", a.Name, a.Version)}
	for c := range s.copies(a) {
		err := to.receive(s.ctx, a, func(Artifact) (io.ReadCloser, error) { return c.Open() })
		if err == nil || s.ctx.Err() != nil {
			return err
		}
		errs = append(errs, fmt.Errorf("%s: %v", c.Place, err)) // Its exit code is not that of the command.
	}
	return errors.Join(errs...)
}
