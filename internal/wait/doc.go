// Package wait has two ways to wait: for a change that a Signal announces, and for a time.
//
// Imports allowed: none.
package wait
