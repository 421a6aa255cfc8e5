package pool

import (
	"errors"
	"fmt"

	"ringo/api/errcode"
	"ringo/internal/locked"
)

// The limit of volumes counts snapshots too. The trash takes the places that are left, and is evicted to free them.
const (
	// baseVolumes is the number for which plan sizes the journal. Releases up to 0.4 cannot read a pool with more, so
	// such a pool has manyFlag.
	baseVolumes = 1024
	// maxVolumes bounds the work of operations that visit each volume.
	maxVolumes = 1 << 16
)

// ErrVolumeLimit says that a pool has as many volumes and snapshots as it can hold.
var ErrVolumeLimit = errors.New("there is no room for more volumes or snapshots")

// volumeLimit is how many volumes a pool can hold with manyFlag. An area was sized for a plain record of each extent, and
// packed records take less than half of that. The volumes get half of what is left, and the runs of snapshots the rest.
func (l *layout) volumeLimit() int {
	if l.group != 0 {
		return baseVolumes
	}
	return min(max(l.spareBlocks(demand{})/2*volumesPerBlock, baseVolumes), maxVolumes)
}

// AllowManyVolumes lets the limit of volumes follow the pool's size, for as long as allowed returns true. allowed must not
// block. Releases up to 0.4 refuse a pool that has more than 1,024 volumes.
func (p *Pool) AllowManyVolumes(allowed func() bool) { p.admission.allowMany.Store(&allowed) }

// limit is how many volumes the pool may have now.
func (ad *admission) limit() int {
	if allowed := ad.allowMany.Load(); allowed != nil && (*allowed)() {
		return ad.volumeLimit()
	}
	return baseVolumes
}

// Usage says how near a pool is to the limits of its journal. The trash does not count.
type Usage struct {
	Volumes, VolumeLimit int // with snapshots
	Snapshots            int
	// Runs counts the contiguous pieces of all volumes. No snapshot is made that would take it near RunLimit.
	Runs, RunLimit int
}

// Usage describes a pool of a fixed size. It waits for no disk.
func (p *Pool) Usage() Usage {
	u := Usage{VolumeLimit: p.admission.limit()}
	p.meta.mu.Lock()
	defer p.meta.mu.Unlock()
	for _, v := range p.meta.state.named {
		u.Volumes++
		u.Runs += v.runs()
		if v.flags&flagSnapshot != 0 {
			u.Snapshots++
		}
	}
	u.RunLimit = p.plainRuns(u.Volumes)
	return u
}

// CheckRoom fails with ErrVolumeLimit unless the pool can take so many more volumes or snapshots.
func (p *Pool) CheckRoom(more int) error {
	have := locked.Get(&p.meta.mu, func() int { return len(p.meta.state.volumes) })
	limit := p.admission.limit()
	if have+more <= limit {
		return nil
	}
	if p.elastic != nil {
		return errcode.NoSpace.Errorf("%w: a volume holds at most %d snapshots and checkpoints; delete some snapshots", ErrVolumeLimit, limit-1)
	}
	do := "delete snapshots or volumes, or move volumes to another pool"
	if later := p.volumeLimit(); later > limit {
		do = fmt.Sprintf("delete snapshots or volumes, or finalize the upgrade, which raises the limit to %d", later)
	}
	return errcode.NoSpace.Errorf("%w: the pool has %d of at most %d; %s", ErrVolumeLimit, have, limit, do)
}

// prepareFormat sets manyFlag if the pool needs it with more volumes. It is called after the admission, which may have
// evicted from the trash. The caller holds Pool.admin.
func (p *Pool) prepareFormat(more int) error {
	if p.elastic != nil || p.meta.entries()+more <= baseVolumes {
		return nil
	}
	// From here on only packed records are sure to fit, and version 1 does not turn to those.
	if err := p.commits.upgrade(); err != nil {
		return err
	}
	return p.commits.setMany(true)
}

// hasNeedlessManyFlag reports whether a new journal would do without manyFlag. The caller holds Pool.admin or has
// exclusive use of the pool.
func (p *Pool) hasNeedlessManyFlag() bool { return p.many && p.meta.entries() <= baseVolumes }

// entries counts the volumes in the journal, which include the trash.
func (m *metadata) entries() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.state.volumes) + len(m.state.trash)
}
