// Package lazyregexp compiles a regular expression at its first use.
// Package-level variables use it, because a node needs few of them to boot, and
// compiling them all would delay the start of its guests.
//
// Imports allowed: none.
package lazyregexp
