package restore

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ringo/api/errcode"
	"ringo/control/backup"
	"ringo/control/backup/repository"
	"ringo/control/fault"
)

// countTime bounds how long a live restore counts its backup's data, since its VM waits meanwhile.
const countTime = 10 * time.Second

// checkSpace fails if the data of a live restore is known not to fit. An ordinary restore finds that out before it changes
// anything. A live one would have replaced a VM by then, and the pool would take the old volumes' space from the trash.
func (r *restoring) checkSpace(ctx context.Context, from *repository.Repository) error {
	disks := map[string][]*backup.Disk{} // by pool
	for i, v := range r.plan.Volumes {
		pool, _, _ := strings.Cut(v.Name, "/")
		disks[pool] = append(disks[pool], &r.plan.Disks[i])
	}
	counting, cancel := context.WithTimeout(ctx, countTime)
	defer cancel()
	for _, pool := range slices.Sorted(maps.Keys(disks)) {
		room, err := r.Node.Pools.Restores.Room(pool)
		if err != nil {
			return err
		}
		if r.live.origin.OnDemand { // it fetches only what its guest reads
			continue
		}
		switch exceeds, err := from.DataExceeds(counting, r.backup, disks[pool], room); {
		case exceeds:
			text := fmt.Sprintf("the pool %s has room for %d MiB, and the backup %s has more data", pool, room>>20, r.backup.ID)
			return errcode.NoSpace.New(text, "delete volumes, or choose another pool")
		case ctx.Err() != nil:
			return ctx.Err()
		case err != nil: // the guest may never need the part of the index that is slow or damaged
			r.plan.Notes = append(r.plan.Notes, "it is unknown whether its data fits the pool "+pool+": "+fault.Summary(err))
		}
	}
	return nil
}
