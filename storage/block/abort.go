package block

import (
	"errors"
	"iter"
)

// ErrAborted says that Abort has ended a request. The request may have been carried out, in part or in whole.
var ErrAborted = errors.New("the request was given back before it was done")

// A Recaller is a Disk that delays requests on purpose. Recall at once completes the requests that it has not begun,
// with ErrAborted. mine selects the requests, as in Disk.Abort.
type Recaller interface {
	Recall(mine func(*Request) bool)
}

// Freezer is a Disk that lets a checkpoint pause its device with requests in flight. The device saves
// them as unfinished.
type Freezer interface {
	// Freeze reports whether the pause is for a checkpoint. If so, no request completes from now on
	// until the device has resumed.
	Freeze() bool
	// InFlight lists the requests of a frozen disk.
	InFlight() iter.Seq[*Request]
}
