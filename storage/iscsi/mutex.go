package iscsi

// longMutex is a lock that is held while the target is waited for. Unlike sync.Mutex it
// blocks durably, so time advances under testing/synctest while somebody waits for it.
type longMutex chan struct{}

func newLongMutex() longMutex { return make(longMutex, 1) }

func (m longMutex) Lock()   { m <- struct{}{} }
func (m longMutex) Unlock() { <-m }
