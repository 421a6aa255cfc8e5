package pool

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/internal/oplock"
	"ringo/memory/budget"
	"ringo/storage/block"
	"ringo/storage/part"
	"ringo/storage/sector512"
)

// Errors of operations on a volume.
var (
	ErrExists = errcode.Exists.New("there is already a volume of this name", "choose another name, or delete the volume first")
	ErrAbsent = errcode.NotFound.Suggest("there is no volume of this name", remedy.ListVolumes)
	ErrInUse  = errcode.InUse.New("the volume is in use", "stop the VM that has it, or wait for the end of what uses it")
	// ErrMayExist marks a failed Capture.Commit whose write may have landed, or is repeated by the next commit.
	ErrMayExist = errors.New("the snapshot may exist nevertheless")
)

// Pool is a disk with volumes. All methods may be called by several goroutines at once.
//
// A Pool itself has the administrator's operations. Each of its parts owns one job with its state,
// uses only the parts above it, and does not know the Pool.
type Pool struct {
	device
	meta      metadata
	trimmer   trimmer
	grower    grower
	commits   committer
	merger    merger
	allocator allocator
	admission admission

	admin oplock.Mutex // serializes creation, deletion and changes of volumes

	allowPartial            atomic.Pointer[func() bool]
	longPadded, shortPadded chan struct{} // have an entry for each padded write in flight
}

// DefaultExtent suits a disk: small extents waste less, large ones need less
// memory, 4 bytes each.
func DefaultExtent(size uint64) uint64 {
	extent := uint64(64 << 10)
	for extent < 1<<20 && size/extent > 1<<19 || size/extent >= maxExtents {
		extent *= 2
	}
	return extent
}

// Create makes an empty pool on a disk, whose content is lost. extent is a
// power of two; 0 takes the default.
func Create(d block.Disk, extent uint64) error { return createOn(d, extent, false) }

// Create512 creates a pool whose volumes have 512-byte sectors. They are emulated if the disk has larger ones.
func Create512(d block.Disk, extent uint64) error {
	return createOn(d, extent, d.Info().Sector > sector512.Sector)
}

func createOn(d block.Disk, extent uint64, emulated bool) error {
	size := d.Info().Size
	if extent == 0 {
		extent = DefaultExtent(size)
	}
	l, err := plan(size, extent, part.NewGUID())
	if err != nil {
		return err
	}
	l.emulated = emulated
	// First erase the old superblocks, then write the journal, and the new superblocks last.
	for _, at := range []uint64{0, l.size - unit} {
		if err := block.WriteAt(d, make([]byte, unit), at); err != nil {
			return err
		}
	}
	if err := block.Sync(d); err != nil {
		return err
	}
	j := journal{layout: l, below: d, area: 1}
	if err := j.restart(new(records)); err != nil {
		return err
	}
	for _, at := range []uint64{l.size - unit, 0} {
		if err := block.WriteAt(d, l.format(), at); err != nil {
			return err
		}
	}
	return block.Sync(d)
}

// Open opens a pool without a memory limit; see OpenCharged.
func Open(d block.Disk) (*Pool, error) { return OpenCharged(d, nil) }

// OpenCharged reads a pool, whose memory is charged to an account until Close. It begins a new
// journal, so that nothing that a power cut left is ever read again.
func OpenCharged(d block.Disk, account *budget.Account) (*Pool, error) {
	l, err := readLayout(d)
	if err != nil {
		return nil, err
	}
	if l.emulated && d.Info().Sector > sector512.Sector {
		d = sector512.New(d)
	}
	j := journal{layout: l, below: d}
	s, err := j.recover(account)
	if err != nil {
		return nil, err
	}
	p := newPool(j, s)
	p.merger.buffers = newCopyBuffers()
	if p.meta.state.sharing {
		p.admission.repeats = p.admission.countRepeats(nil, nil)
	}
	p.admission.limitPartials()
	if err := p.commits.commit(); err != nil {
		p.meta.state.refund()
		return nil, err
	}
	if p.hasNeedlessManyFlag() {
		_ = p.commits.setMany(false) // the pool is right with the flag too
	}
	return p, nil
}

// newPool makes a pool of a replayed journal, without its unfinished imports.
func newPool(j journal, s *state) *Pool {
	p := &Pool{layout: j.layout, below: j.below, account: s.account}
	p.longPadded, p.shortPadded = make(chan struct{}, maxLongPadded), make(chan struct{}, maxShortPadded)
	dv, m := &p.device, &p.meta
	p.meta = metadata{device: dv, state: s, pending: newPendingChanges(), commitNumber: 1}
	p.trimmer = trimmer{device: dv, meta: m, done: sync.Cond{L: &m.mu}}
	p.grower = grower{device: dv, meta: m}
	p.commits = committer{device: dv, meta: m, trimmer: &p.trimmer, grower: &p.grower, merger: &p.merger, journal: j, rewriteJournal: true}
	p.commits.backgroundFrom = backgroundBlocks
	p.merger = merger{device: dv, meta: m, commits: &p.commits, grower: &p.grower, done: sync.Cond{L: &m.mu}}
	p.allocator = allocator{device: dv, meta: m, trimmer: &p.trimmer, grower: &p.grower, commits: &p.commits, merger: &p.merger}
	p.admission = admission{device: dv, meta: m, grower: &p.grower, merger: &p.merger}
	if p.below.Info().Discard {
		s.stale = make([]uint64, len(s.all.taken))
	}
	for _, v := range s.sorted() {
		if v.flags&flagImport != 0 {
			p.meta.remove(v)
		}
	}
	p.meta.gatherTrash()
	return p
}

// Close makes everything stable, in the oldest format that can hold it. The disk below stays open.
func (p *Pool) Close() error {
	p.admin.Lock()
	defer p.admin.Unlock()
	return p.close()
}

// Release closes a pool of fixed size that others may still refer to. Unless it fails with ErrInUse, the pool never
// writes to its disk again.
func (p *Pool) Release() error {
	p.admin.Lock()
	defer p.admin.Unlock()
	err := p.close()
	p.released.Store(!errors.Is(err, ErrInUse))
	return err
}

// errReleased is for who uses a pool after Release.
var errReleased = fmt.Errorf("%w: the pool was removed", block.ErrGone)

func (p *Pool) close() error {
	for _, v := range p.meta.state.sorted() {
		if v.disk != nil {
			return fmt.Errorf("closing the storage pool: %w: %s", ErrInUse, v.name)
		}
	}
	if p.elastic != nil {
		return p.closeElastic()
	}
	p.merger.stop()
	p.expire()
	dropsMany := p.hasNeedlessManyFlag()
	p.commits.mu.Lock()
	p.commits.rewriteJournal = p.commits.rewriteJournal || dropsMany || p.version == versionPacked || p.partial && p.PartialExtents() == 0
	p.commits.mu.Unlock()
	err := p.commits.commit()
	p.commits.mu.Lock()
	p.commits.endRewrite(err == nil)
	p.commits.mu.Unlock()
	if dropsMany && err == nil {
		err = p.commits.setMany(false)
	}
	p.meta.mu.Lock()
	defer p.meta.mu.Unlock()
	p.trimmer.stop()
	p.meta.state.refund()
	return err
}

// Space returns the capacity for volumes and the free space, in bytes. Extents that only the trash
// has count as free.
func (p *Pool) Space() (all, free uint64) {
	p.meta.mu.Lock()
	defer p.meta.mu.Unlock()
	n := p.capacity()
	return uint64(n) * p.extent, uint64(n-min(n, p.meta.state.kept.used)) * p.extent
}

// PartialExtents returns the number of extents that hold only a part of their data.
func (p *Pool) PartialExtents() int {
	p.meta.mu.Lock()
	defer p.meta.mu.Unlock()
	return p.meta.state.partials.count
}
