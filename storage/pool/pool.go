package pool

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"ringo/internal/oplock"
	"ringo/memory/budget"
	"ringo/storage/block"
	"ringo/storage/part"
)

// Errors of operations on a volume.
var (
	ErrExists = errors.New("there is already a volume of this name")
	ErrAbsent = errors.New("there is no volume of this name")
	ErrInUse  = errors.New("the volume is in use")
)

// Pool is a disk with volumes. All methods may be called by several goroutines
// at once.
type Pool struct {
	layout
	below    block.Disk
	elastic  *elastic // nil if the pool has a fixed size
	released atomic.Bool

	admin   oplock.Mutex // serializes creation, deletion and changes of volumes
	repeats int          // at least demand.repeats; under admin

	allocators allocators
	buffers    chan []byte // for copies on write; nil until one is needed

	commits        oplock.Mutex // protects journal, rewriteJournal, needsNewest and needsFlush
	journal        journal
	rewriteJournal bool          // the journal's end is unknown: begin a new one
	needsNewest    bool          // largest, as of the commit under way
	needsFlush     bool          // barrier, likewise
	stable         atomic.Uint64 // the number of the last commit that was written

	mu           sync.Mutex // protects the fields below
	state        *state
	pending      *pendingChanges
	pendingFree  pendingFree // free once the pending changes are in the journal
	changed      atomic.Bool // there is something for a commit to do
	commitNumber uint64      // of the next one
	largest      bool        // a volume may have maxExtents
	barrier      bool        // an elastic pool's next commit begins with a flush
	evictions    int         // from the trash, so far
	trimmer      trimmer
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
func Create(d block.Disk, extent uint64) error {
	size := d.Info().Size
	if extent == 0 {
		extent = DefaultExtent(size)
	}
	l, err := plan(size, extent, part.NewGUID())
	if err != nil {
		return err
	}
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

// Open is OpenCharged without a limit.
func Open(d block.Disk) (*Pool, error) { return OpenCharged(d, nil) }

// OpenCharged reads a pool, whose memory is charged to an account until Close. It begins a new
// journal, so that nothing that a power cut left is ever read again.
func OpenCharged(d block.Disk, account *budget.Account) (*Pool, error) {
	l, err := readLayout(d)
	if err != nil {
		return nil, err
	}
	j := journal{layout: l, below: d}
	s, err := j.recover(account)
	if err != nil {
		return nil, err
	}
	p := newPool(j, s)
	p.buffers = make(chan []byte, copyBuffers)
	for range copyBuffers {
		p.buffers <- nil
	}
	if p.state.sharing {
		p.repeats = p.countRepeats(nil, nil)
	}
	if err := p.commit(); err != nil {
		p.state.refund()
		return nil, err
	}
	return p, nil
}

// newPool makes a pool of a replayed journal, without its unfinished imports.
func newPool(j journal, s *state) *Pool {
	p := &Pool{layout: j.layout, below: j.below, journal: j, state: s, pending: new(pendingChanges), rewriteJournal: true, commitNumber: 1}
	p.trimmer.done.L = &p.mu
	if p.below.Info().Discard {
		s.stale = make([]uint64, len(s.all.taken))
	}
	for _, v := range s.sorted() {
		if v.flags&flagImport != 0 {
			p.remove(v)
		}
	}
	p.gatherTrash()
	return p
}

// Close makes everything stable, in the oldest format that can hold it. The disk below stays open.
func (p *Pool) Close() error {
	p.admin.Lock()
	defer p.admin.Unlock()
	return p.close()
}

// Release is Close for a pool of a fixed size that others may still refer to. Unless it fails with
// ErrInUse, the pool never writes to its disk again.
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
	for _, v := range p.state.sorted() {
		if v.disk != nil {
			return fmt.Errorf("closing the storage pool: %w: %s", ErrInUse, v.name)
		}
	}
	if p.elastic != nil {
		return p.closeElastic()
	}
	p.expire()
	p.commits.Lock()
	p.rewriteJournal = p.rewriteJournal || p.version == versionPacked
	p.commits.Unlock()
	err := p.commit()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stopTrim()
	p.state.refund()
	return err
}

// Space returns the capacity for volumes and the free space, in bytes. Extents that only the trash
// has count as free.
func (p *Pool) Space() (all, free uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := p.capacity()
	return uint64(n) * p.extent, uint64(n-min(n, p.state.kept.used)) * p.extent
}

// capacity is the number of extents that the disk has now.
func (p *Pool) capacity() uint32 {
	if p.elastic != nil {
		return p.extentsIn(p.below.Info().Size)
	}
	return p.extents
}

// Sector is the sector size of the volumes, which is that of the disk.
func (p *Pool) Sector() uint32 { return p.below.Info().Sector }
