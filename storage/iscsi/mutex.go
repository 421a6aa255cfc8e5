package iscsi

import "context"

// longMutex is a lock that is held while the target is waited for. Unlike sync.Mutex it
// blocks durably, so time advances under testing/synctest while somebody waits for it.
type longMutex chan struct{}

func newLongMutex() longMutex { return make(longMutex, 1) }

// lock fails only if it has to wait and the context ends.
func (m longMutex) lock(ctx context.Context) error {
	select {
	case m <- struct{}{}:
		return nil
	default:
	}
	select {
	case m <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (m longMutex) unlock() { <-m }
