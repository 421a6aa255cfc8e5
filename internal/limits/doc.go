// Package limits declares how large, deep and numerous the input of a node or of ringoctl may be.
// A reader checks its limit while it reads, before it does the work.
//
// docs/reference/limits.md is generated from the constants: a block's comment is a heading, and a
// constant's comment is its row. After a change, run "go test ./ctl/manualtest -update".
//
// Imports allowed: none.
package limits

// Units of the limits.
const (
	KiB = 1 << 10
	MiB = 1 << 20
	GiB = 1 << 30
)
