// Package nodeseeds divides the seeds of the node simulation into kinds, for its test and for "make soak".
//
// Imports allowed: none.
package nodeseeds
