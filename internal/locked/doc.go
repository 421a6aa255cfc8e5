// Package locked runs a part of a function under a lock that a panic cannot leave held.
//
// Imports allowed: none.
package locked
