package panics

import (
	"fmt"
	"runtime/debug"
	"sync/atomic"
)

// Panic is a panic that was stopped. It can be returned as an error, or raised again in another goroutine.
type Panic struct {
	Value any
	// Place names the function and the line of Ringo or a library in which it began.
	Place string
	Stack []byte
	// InStorage says that it began in the storage under VMs' disks, or in a disk's driver.
	InStorage bool

	reported atomic.Bool
}

// Capture describes a value that the caller has just recovered. The panic's frames must still be on the stack.
func Capture(value any) *Panic {
	if p, again := value.(*Panic); again {
		return p
	}
	frames := unwound()
	return &Panic{Value: value, Place: placeOf(frames), Stack: debug.Stack(), InStorage: beginsInStorage(fromPanic(frames))}
}

// Error implements error.
func (p *Panic) Error() string { return fmt.Sprint("it failed inside Ringo: ", p.Value) }

// ClaimReport returns true once, so that a panic which several goroutines pass on is reported once.
func (p *Panic) ClaimReport() bool { return !p.reported.Swap(true) }

var handler atomic.Pointer[func(*Panic)]

// Handle turns containment on, and has report called for each contained panic. nil turns it off.
func Handle(report func(*Panic)) {
	linkHooks()
	if report == nil {
		handler.Store(nil)
		return
	}
	handler.Store(&report)
}

// Report tells the handler of a value that the caller has just recovered. It is for code that has no log.
func Report(value any) {
	if report := handler.Load(); report != nil {
		(*report)(Capture(value))
	}
}

// containable reports whether the panic of the calling goroutine may be contained.
func containable() bool { return handler.Load() != nil && onlyManagement(unwound()) }

// Try calls f. It returns the panic that has ended f, if that is contained. The handler has been told of it then.
func Try(f func()) (contained *Panic) {
	returned := false
	defer func() {
		if returned || !containable() {
			return // without a recover, the runtime reports the panic as it began
		}
		if value := recover(); value != nil { // runtime.Goexit has none
			contained = Capture(value)
			Report(contained)
		}
	}()
	f()
	returned = true
	return nil
}

// Catch calls f, and returns its error or its contained panic.
func Catch(f func() error) (err error) {
	if p := Try(func() { err = f() }); p != nil {
		return p
	}
	return err
}

// Go starts a goroutine. A contained panic ends only that, so nobody may depend on its result.
func Go(f func()) { go Try(f) }
