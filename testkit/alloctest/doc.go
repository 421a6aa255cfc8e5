// Package alloctest measures the heap that a function uses. The figures cover
// the whole process, so a test that uses them must not run in parallel with
// others.
//
// Imports allowed: none.
package alloctest
