package pool

import (
	"fmt"
	"sync/atomic"

	"ringo/internal/limits"
	"ringo/memory/budget"
	"ringo/storage/block"
)

// device is the disk of a pool with its layout, which all parts of the pool share.
type device struct {
	layout
	below    block.Disk
	elastic  *elastic // nil if the pool has a fixed size
	account  *budget.Account
	released atomic.Bool
}

// capacity is the number of extents that the disk has now.
func (dv *device) capacity() uint32 {
	if dv.elastic != nil {
		return dv.extentsIn(dv.below.Info().Size)
	}
	return dv.extents
}

// Sector returns the sector size of the volumes: the disk's, or 512 after Create512.
func (dv *device) Sector() uint32 { return dv.below.Info().Sector }

// writable fails if the pool can take no changes.
func (dv *device) writable() error {
	if dv.released.Load() {
		return errReleased
	}
	if dv.elastic == nil {
		return nil
	}
	return dv.elastic.flow.err()
}

// checkSize validates the size of a volume.
func (dv *device) checkSize(size uint64) error {
	sector := uint64(dv.below.Info().Sector)
	if most := maxExtents * dv.extent; size > most {
		return sizeError(fmt.Sprintf("%s: a volume of this pool has at most %s", limits.FormatBytes(size), limits.FormatBytes(most)))
	}
	if size == 0 || size%sector != 0 {
		return sizeError(fmt.Sprintf("%d bytes: the size must be a multiple of %d, and not 0", size, sector))
	}
	return nil
}
