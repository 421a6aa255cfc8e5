// Package inplace reads a stream from where it lies, and writes one to where it will lie, if the other end lends its
// buffer. That saves a copy of each byte.
//
// Imports allowed: internal/cork.
package inplace
