// Package cputime measures work for benchmarks. On a shared machine only CPU time repeats.
//
// Imports allowed: none.
package cputime
