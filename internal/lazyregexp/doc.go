// Package lazyregexp compiles a regular expression at its first use. Package-level variables use it,
// since a node needs few of them to boot, and compiling all would delay its guests.
//
// Imports allowed: none.
package lazyregexp
