// Package errdefs has the errors that several parts of a node return.
//
// Imports allowed: none.
package errdefs
