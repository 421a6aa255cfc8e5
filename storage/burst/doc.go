// Package burst lets a guest's device signal once for all requests that a driver completes together.
//
// The more flag of block.Completer cannot cross a layer: the next completion may be for another VM, or
// a part of a request that is not finished. So the driver hands a Burst up with each completion, a device
// that defers its signal enters itself there, and the driver ends the Burst. A layer that does not pass
// it on costs signals, and loses none.
//
// Imports allowed: storage/block.
package burst
