package shared

import (
	"context"
	"fmt"
	"slices"

	"ringo/storage/block"
)

// Fence reserves a VM's LUN for its owner in an epoch, and preempts all earlier owners, whose
// writes then fail. It fails if a later owner holds the LUN, or if check rejects the keys to be
// preempted.
func Fence(ctx context.Context, d block.Shared, epoch uint64, check func(keys []uint64) error) error {
	f, err := d.Fences(ctx)
	if err != nil {
		return err
	}
	victims := slices.DeleteFunc(append(f.Keys, f.Owner), func(key uint64) bool { return key == 0 || key == epoch })
	if len(victims) > 0 {
		if err := check(victims); err != nil {
			return err
		}
		if key := slices.Max(victims); key > epoch {
			return fmt.Errorf("%w: it belongs to epoch %d, and this is epoch %d", block.ErrFenced, key, epoch)
		}
	}
	return d.Fence(ctx, epoch, victims...)
}
