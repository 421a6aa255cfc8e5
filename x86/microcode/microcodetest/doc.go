// Package microcodetest makes files with microcode for tests. What is in them is no
// microcode: no processor would take it.
//
// Imports allowed: none.
package microcodetest
