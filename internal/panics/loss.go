package panics

import (
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
)

// A vCPU, a device and a disk's worker recover their panics, so that only one VM or one disk fails. That is not enough for
// a panic of the storage during a Submit. Its requests never complete, and each layer above it keeps their place in a
// queue, a gate or a lock that other VMs share.

var lossHandler atomic.Pointer[func(*Panic)]

// HandleLosses has handle called, on a goroutine of its own, for each recovered panic that has lost requests of a disk. nil
// turns that off.
func HandleLosses(handle func(*Panic)) {
	if handle == nil {
		lossHandler.Store(nil)
		return
	}
	lossHandler.Store(&handle)
}

// Escalate tells the handler of HandleLosses of a value that the caller has just recovered, if that panic has lost
// requests. The panic's frames must still be on the stack.
func Escalate(value any) {
	if handle := lossHandler.Load(); handle != nil && losesRequests(unwound()) {
		go (*handle)(Capture(value))
	}
}

// losesRequests reports whether a panic has begun in the storage, at or below a Submit. One in a parser of a guest's files,
// or in a device that a disk completes a request for, leaves the disks as they were.
func losesRequests(frames []runtime.Frame) bool {
	frames = fromPanic(frames)
	isSubmit := func(f runtime.Frame) bool { return isStorage(f) && strings.HasSuffix(f.Function, ".Submit") }
	return beginsInStorage(frames) && slices.ContainsFunc(frames, isSubmit)
}

// beginsInStorage reports whether the innermost frame of a part of Ringo is the storage's.
func beginsInStorage(frames []runtime.Frame) bool {
	i := slices.IndexFunc(frames, func(f runtime.Frame) bool { return isIn(f, "ringo") && !isIn(f, neutral...) })
	return i >= 0 && isStorage(frames[i])
}

func isStorage(f runtime.Frame) bool {
	reach, _ := reachOfFrame(f)
	return reach == Storage
}
