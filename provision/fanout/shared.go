package fanout

import "sync"

// Shared lets concurrent callers share the work of one function. The zero value is ready for use.
type Shared struct {
	running Mutex

	mu   sync.Mutex
	next *sharedCall // the call that new callers join
}

type sharedCall struct {
	done bool
	err  error
}

// Do returns the result of a call that started after Do was called, so the result is never stale. Calls do not overlap:
// all callers that arrive during one call share the next one, which runs the function of any of them.
func (s *Shared) Do(do func() error) error {
	s.mu.Lock()
	if s.next == nil {
		s.next = &sharedCall{}
	}
	call := s.next
	s.mu.Unlock()

	s.running.Lock()
	defer s.running.Unlock()
	if !call.done {
		s.mu.Lock()
		s.next = nil
		s.mu.Unlock()
		call.done, call.err = true, do()
	}
	return call.err
}
