// Package cpertest builds error records as firmware does.
//
// Imports allowed: x86/cper.
//
// Sources: the same as x86/cper has.
package cpertest
