// Package errdefs has the errors that several parts of a node return.
package errdefs
