// Package peerbench measures work on files beside another program that does the same.
//
// Imports allowed: testkit/cputime.
package peerbench
