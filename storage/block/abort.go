package block

import (
	"errors"
	"iter"
)

// ErrAborted says that Abort ended a request. It may have been carried out, in part or in whole.
var ErrAborted = errors.New("the request was given back before it was done")

// Aborter is a Disk whose requests can take long, such as one over a network or one whose medium
// fails. Abort makes requests in flight complete soon, with ErrAborted if they are not done by
// then. After that the disk does not touch their Pieces, and none of their data reaches the medium
// behind a later request. A VM that is paused or migrated aborts its requests, and submits them
// again.
//
// The disk may have other users, so mine selects the requests. It is called for some requests in
// flight, perhaps with a lock held, and must only read them.
type Aborter interface {
	Abort(mine func(*Request) bool)
}

// Recaller is a Disk that delays requests on purpose. Recall completes the requests that it has not
// begun with ErrAborted, at once. mine is as for Abort.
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
