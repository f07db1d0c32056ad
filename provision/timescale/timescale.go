// Package timescale multiplies a command's time limits by spec.host.timeoutScale. The factor travels in the context.
package timescale

import (
	"context"
	"sync"
	"time"
)

type key struct{}

type scale struct {
	mu     sync.Mutex
	factor int
}

// NewContext returns the context of a command. Its factor is 1 until the command has read a spec and calls Raise.
func NewContext(ctx context.Context) context.Context {
	return context.WithValue(ctx, key{}, &scale{factor: 1})
}

// Raise sets the command's factor. A command that reads several specs uses the largest.
func Raise(ctx context.Context, factor int) {
	if s, ok := ctx.Value(key{}).(*scale); ok {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.factor = max(s.factor, factor)
	}
}

// Of returns a time limit multiplied by the command's factor.
func Of(ctx context.Context, limit time.Duration) time.Duration {
	s, ok := ctx.Value(key{}).(*scale)
	if !ok {
		return limit
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return limit * time.Duration(s.factor)
}

// WithTimeout is [context.WithTimeout] with a scaled limit.
func WithTimeout(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, Of(ctx, limit))
}
