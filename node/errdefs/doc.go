// Package errdefs has the errors that several parts of a node return.
//
// Imports allowed: none of the project.
package errdefs
