// Package inplace reads a stream from where it lies, if its source lends its buffer.
//
// Imports allowed: none.
package inplace
