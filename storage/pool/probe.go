package pool

import (
	"encoding/hex"
	"errors"

	"ringo/storage/block"
)

// Probe reports whether a disk has a pool's header, and gives the random ID that the pool got
// when it was created. The ID is empty if the header is damaged or of a later version.
func Probe(d block.Disk) (found bool, id string, err error) {
	switch l, err := readLayout(d); {
	case err == nil:
		return true, hex.EncodeToString(l.id[:]), nil
	case errors.Is(err, ErrNoPool):
		return false, "", nil
	case errors.Is(err, ErrDamaged), errors.Is(err, ErrNewer):
		return true, "", nil
	default:
		return false, "", err
	}
}
