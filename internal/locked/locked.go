package locked

import "sync"

// Do calls f while it holds l.
func Do(l sync.Locker, f func()) {
	l.Lock()
	defer l.Unlock()
	f()
}

// Get returns what f returns while it holds l.
func Get[T any](l sync.Locker, f func() T) T {
	l.Lock()
	defer l.Unlock()
	return f()
}
