// Package fenceprobe tests whether a LUN's target really fences. Some targets have no persistent
// reservations, and some acknowledge them without enforcing them.
//
// Imports allowed: storage/block.
package fenceprobe
