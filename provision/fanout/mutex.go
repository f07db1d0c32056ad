package fanout

import "sync"

// Mutex is a lock that may be held during a request. Unlike sync.Mutex, it lets the clock of testing/synctest advance meanwhile.
type Mutex struct {
	once sync.Once
	held chan struct{}
}

// Lock waits for the lock.
func (m *Mutex) Lock() {
	m.once.Do(func() { m.held = make(chan struct{}, 1) })
	m.held <- struct{}{}
}

// Unlock releases the lock.
func (m *Mutex) Unlock() { <-m.held }
