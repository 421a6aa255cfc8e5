package oplock

import "sync"

// Mutex is used like sync.Mutex. The zero value is unlocked.
type Mutex struct {
	mu   sync.Mutex
	free sync.Cond
	held bool
}

// Lock waits until the mutex is free, and takes it.
func (m *Mutex) Lock() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.free.L == nil {
		m.free.L = &m.mu
	}
	for m.held {
		m.free.Wait()
	}
	m.held = true
}

// TryLock takes the mutex if it is free, and reports whether it was.
func (m *Mutex) TryLock() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	wasFree := !m.held
	m.held = true
	return wasFree
}

// Unlock frees the mutex.
func (m *Mutex) Unlock() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.held {
		panic("oplock: unlock of an unlocked mutex")
	}
	m.held = false
	m.free.Signal()
}
