package block

import "errors"

// ErrAborted says that Abort gave a request back. It may have been carried out,
// in part or in whole.
var ErrAborted = errors.New("the request was given back before it was done")

// Aborter is a Disk whose requests can take long, such as one over a network or one
// whose medium fails. Abort has those that are under way complete soon, with
// ErrAborted if they are not done by then. After that the disk neither touches their
// Pieces nor lets what it still holds of them reach the medium behind a later
// request. A VM that is paused or moved uses it, and submits them again.
//
// Others may use the same disk, so mine says which requests are meant. It is called
// for some that are under way, perhaps with a lock held, and only looks at them.
type Aborter interface {
	Abort(mine func(*Request) bool)
}

// Recaller is a Disk that delays requests on purpose. Recall completes those that it has not begun
// with ErrAborted, at once. mine is as for Abort.
type Recaller interface {
	Recall(mine func(*Request) bool)
}
