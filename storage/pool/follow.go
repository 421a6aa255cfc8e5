package pool

import (
	"errors"
	"fmt"

	"ringo/internal/oplock"
	"ringo/storage/block"
)

var errFollowerClosed = errors.New("the storage pool is not followed any more")

// Follower reads the state of an elastic pool that another node writes, in order to take it over
// quickly. It never writes.
type Follower struct {
	options Elastic

	mu         oplock.Mutex // protects the fields below
	journal    journal
	state      *state // nil if it has to be read anew
	generation uint64 // of the area that state comes from
	closed     bool
}

// Follow reads the state of a pool that may be in use.
func Follow(d block.Disk, o Elastic) (*Follower, error) {
	f, cache, err := newFollower(d, o)
	if err != nil {
		return nil, err
	}
	defer cache.drop()
	if err := f.follow(cache); err != nil {
		return nil, err
	}
	return f, nil
}

// newFollower reads the first head, which has the layout and the start of the journal.
func newFollower(d block.Disk, o Elastic) (*Follower, *blockCache, error) {
	info := d.Info()
	if info.Size < groupHead {
		return nil, nil, ErrNoPool
	}
	if o.Base != nil && o.Base.Info().Sector > info.Sector {
		return nil, nil, fmt.Errorf("the base has sectors of %d bytes, the storage pool of %d", o.Base.Info().Sector, info.Sector)
	}
	f := &Follower{options: o, journal: journal{below: d, account: o.Account}}
	cache := newBlockCache(&f.journal)
	cache.fetch([]*block.Request{transfer(block.Read, make([]byte, groupHead), 0)})
	l, err := readElastic(cache)
	if err != nil {
		cache.drop()
		return nil, nil, err
	}
	l.area = l.areaBlocks(info.Size)
	f.journal.layout = l
	return f, cache, nil
}

// CatchUp reads the changes since the last call, or everything if the writer has begun a new
// generation. A change that is being written is left for the next call.
func (f *Follower) CatchUp() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		return errFollowerClosed
	}
	cache := f.readTail()
	defer cache.drop()
	return f.follow(cache)
}

// followAttempts limits how often a follower starts over when the writer overwrites what it reads.
const followAttempts = 8

func (f *Follower) follow(cache *blockCache) error {
	for attempt := 1; ; attempt++ {
		_, err := f.read(cache, func(*areaReader, uint32) error { return nil })
		if attempt == followAttempts || !errors.Is(err, ErrDamaged) && !errors.Is(err, block.ErrMedium) {
			return err
		}
		cache = f.readTail()
		defer cache.drop()
	}
}

// readTail reads the first blocks of both areas and the tail of the journal, in one round trip. It
// begins with the last block that is known, to see whether that has both of its copies.
func (f *Follower) readTail() *blockCache {
	j := &f.journal
	j.layout.area = j.areaBlocks(j.below.Info().Size)
	cache := newBlockCache(j)
	list := append(cache.reads(0, 0, 1), cache.reads(1, 0, 1)...)
	if f.state != nil {
		list = append(list, cache.reads(j.area, j.next-1, firstBatch)...)
	}
	cache.fetch(list)
	return cache
}

// read brings the state up to date, and returns the reader of its area. check is as for load.
func (f *Follower) read(cache *blockCache, check func(*areaReader, uint32) error) (*areaReader, error) {
	j := &f.journal
	areas, err := j.beginAreas(cache)
	if err != nil {
		return nil, err
	}
	a := areas[0]
	if f.state != nil && a.generation == f.generation {
		if j.next, err = a.replay(f.state, j.next); err == nil {
			err = check(a, j.next)
		}
	} else {
		f.forget()
		f.state, a, err = j.load(f.options.Account, cache, check)
	}
	if err != nil {
		f.forget()
		return nil, err
	}
	f.generation = a.generation
	f.state.updateCharge()
	return a, nil
}

func (f *Follower) forget() {
	if f.state != nil {
		f.state.refund()
		f.state = nil
	}
}

// Activate ends the following and returns the pool, after the writer's Freeze. The disk must have
// the size that it has for the writer. Activate writes nothing, and takes one round trip if few
// changes have come since the last CatchUp. After an error it may be called again.
//
// Freeze leaves a generation in which no write has failed or was cut, so the pool appends to it.
// If the journal does not look like that, the pool begins a new generation, as after OpenElastic.
func (f *Follower) Activate() (*Pool, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		return nil, errFollowerClosed
	}
	cache := f.readTail()
	defer cache.drop()
	const margin = 4 // blocks
	a, err := f.finish(cache, margin)
	if err != nil {
		return nil, err
	}
	return f.pool(a.generation == f.journal.generation && a.endsCleanly(f.journal.next, margin))
}

// finish reads the journal of a pool that nobody writes. It looks for lost changes in all blocks
// that were read ahead, and at least in margin blocks after the end.
func (f *Follower) finish(cache *blockCache, margin uint32) (*areaReader, error) {
	a, err := f.read(cache, func(a *areaReader, end uint32) error {
		limit := end + margin
		for cache.has(a.blockOffset(a.area, 0, limit)) {
			limit++
		}
		return a.checkEnd(end, limit)
	})
	if err != nil {
		return nil, err
	}
	j := &f.journal
	f.state.seal()
	// A writer leaves the last block of an area free.
	size := j.below.Info().Size
	if j.next >= j.layout.area {
		f.forget()
		return nil, errBeyond(size)
	}
	return a, nil
}

func errBeyond(size uint64) error {
	return fmt.Errorf("%w: it reaches beyond the %d bytes of its disk", ErrDamaged, size)
}

// endsCleanly reports whether the last block has both copies, and no block of the generation lies in
// the margin after it.
func (a *areaReader) endsCleanly(end, margin uint32) bool {
	for n := end - 1; n < min(end+margin, a.layout.area); n++ {
		c, err := a.copies(n)
		for _, b := range c {
			ours := b.whole && b.head.generation == a.generation
			if err != nil || b.err != nil || ours != (n < end) || ours && b.head.first+b.head.count != end {
				return false
			}
		}
	}
	return true
}

// pool hands the state over.
func (f *Follower) pool(appends bool) (*Pool, error) {
	s, j := f.state, &f.journal
	err := s.endReplay()
	if size := j.below.Info().Size; err == nil && s.all.end() > j.extentsIn(size) {
		err = errBeyond(size)
	}
	if err != nil {
		f.forget()
		return nil, err
	}
	f.state, f.closed = nil, true
	return newElastic(f.journal, s, f.options, appends), nil
}

// Close frees the memory. After Activate it does nothing.
func (f *Follower) Close() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.forget()
	f.closed = true
}
