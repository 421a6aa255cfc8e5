// Package diskerror decides what becomes of a guest's request that its disk has failed: the guest gets the error, or
// the device holds the request and tries it again. All disk controllers share this decision.
//
// Imports allowed: storage/block.
package diskerror
