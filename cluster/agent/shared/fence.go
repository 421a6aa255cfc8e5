package shared

import (
	"context"
	"fmt"
	"slices"

	"ringo/storage/block"
)

// Fence gives a VM's disk to its owner of an epoch: no write of an earlier one reaches it
// any more. It fails if a later owner has the disk, or if vet objects to the keys of those
// who would lose it.
func Fence(ctx context.Context, d block.Shared, epoch uint64, vet func(keys []uint64) error) error {
	f, err := d.Fences(ctx)
	if err != nil {
		return err
	}
	out := slices.DeleteFunc(append(f.Keys, f.Owner), func(key uint64) bool { return key == 0 || key == epoch })
	if len(out) > 0 {
		if err := vet(out); err != nil {
			return err
		}
		if key := slices.Max(out); key > epoch {
			return fmt.Errorf("%w: it belongs to epoch %d, and this is epoch %d", block.ErrFenced, key, epoch)
		}
	}
	return d.Fence(ctx, epoch, out...)
}
