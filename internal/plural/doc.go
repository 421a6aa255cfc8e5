// Package plural writes a number with its noun, for messages.
//
// Imports allowed: none.
package plural
