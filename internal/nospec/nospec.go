package nospec

import "math/bits"

// Index returns i if that is below n, and otherwise 0, without a branch. The caller still checks the bounds.
func Index(i, n uint64) uint64 {
	// The compiler would drop a comparison whose result it knows from the caller's check. It does not look into a borrow.
	_, below := bits.Sub64(i, n, 0)
	return i & -below
}
