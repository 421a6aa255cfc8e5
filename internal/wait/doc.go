// Package wait has two ways to wait: for a change that a Signal announces, and for a time.
//
// Imports allowed: none of the project.
package wait
