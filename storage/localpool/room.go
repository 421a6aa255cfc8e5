package localpool

import (
	"fmt"

	"ringo/internal/locked"
	"ringo/storage/catalog"
)

// The room for a record is given up in steps, so that what is needed most works longest.
const (
	// slotSize is the room for one record. A disk has two.
	slotSize = catalogSize / 2
	// createLimit is the size of a record above which no volume or snapshot is created.
	createLimit = slotSize * 2 / 3
	// growLimit is the size above which no volume gets more slabs. The rest is kept for opening and deleting volumes.
	growLimit = slotSize * 7 / 8
	// creationSize is more than a new volume adds to a record.
	creationSize = 1 << 10
)

// weigh returns the size by which a record is judged. A record that compresses very well reaches maxInflated before it
// fills its slot, and counts by its share of that limit.
func weigh(compressed, inflated int) int {
	return max(compressed, int(int64(inflated)*slotSize/maxInflated))
}

// checkRoom implements clusterpool.Env.CheckRoom. A volume that is being created does not count, so a snapshot whose
// checkpoint was admitted is not refused after its memory has been written.
func (l *log) checkRoom() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.size <= createLimit {
		return nil
	}
	size := l.size
	for _, v := range l.record.Catalog.Volumes {
		if v.Incomplete && !v.Deleting {
			size -= creationSize
		}
	}
	if size > createLimit {
		return l.errFull(catalog.ErrInvalid)
	}
	return nil
}

// checkGrowth fails if volumes may get no more slabs. They then behave as in a full pool.
func (l *log) checkGrowth() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.size > growLimit {
		return l.errFull(catalog.ErrNoSpace)
	}
	return nil
}

func (l *log) errFull(kind error) error {
	return fmt.Errorf("%w: the catalog of pool %s has no room for more; delete volumes or snapshots, or move volumes to another pool", kind, l.pool.name)
}

// CatalogUsage returns the size of the catalog, and the size above which the pool creates no volume or snapshot. The
// trash gives way to new volumes, so an estimate of its share is left out.
func (p *Pool) CatalogUsage() (used, limit int) {
	l := &p.log
	var size int
	var volumes map[catalog.ID]*catalog.Volume
	locked.Do(&l.mu, func() { size, volumes = l.size, l.record.Catalog.Volumes })
	all, trashed := 0, 0
	for _, v := range volumes {
		// About so many snapshots take the room of a volume.
		const volumeWeight = 16
		weight := volumeWeight + len(v.Snapshots) + len(v.Embedded)
		all += weight
		if v.Trashed != 0 || v.Deleting {
			trashed += weight
		}
	}
	return size - size*trashed/max(all, 1), createLimit
}
