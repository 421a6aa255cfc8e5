package mirror

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"ringo/memory/budget"
	"ringo/storage/block"
	"ringo/storage/clusterpool/checksum"
	"ringo/storage/layer"
)

// Config describes a mirror.
type Config struct {
	ID     uint64 // random; goes into the checksums of the bitmap, and selects the legs' queues
	Sector uint32
	Region uint64 // bytes for each bit of the bitmap
	// Group is how many regions are marked at once, so that few writes wait for a mark. It is a power of two up to 32;
	// 0 means 1.
	Group uint64
	// BitmapBytes is the size of each leg's Bitmap, a multiple of 4096.
	BitmapBytes uint64
	// Drop is called when a write has failed on a leg and succeeded on another. It returns nil when the
	// leg is detached for good, and an error if the write has to fail instead, as on the last current one.
	Drop func(l *Leg, cause error) error
	// Degraded reports whether a leg is out, or is being resynced. The bitmap then keeps all that this leg lacks.
	Degraded func() bool
	// RecordsActivity reports whether the bitmap may have a page of activity, which releases up to 0.4 do not keep up.
	RecordsActivity func() bool
	// WritesThrough reports whether all tracked writes need FUA. It must be cheap.
	//
	// Each of these three may be nil, which means false.
	WritesThrough func() bool
	// Repair reports a *DamageError of a leg. If it returns true, the mirror rewrites the range from another leg.
	Repair func(l *Leg, cause error) bool
	// Lost, unless it is nil, is called when no leg has a sound copy of a block.
	Lost func(cause error)
	// StoreBadRanges makes BadRanges stable, before a write that has shortened them is answered.
	StoreBadRanges func() error
	// With a Judge, the mirror reads metadata from all current legs and compares it. It does not wait for a leg that is
	// Absent. Judge may be nil.
	Judge  Judge
	Absent func(*Leg) bool
	// Unstored, unless it is nil, is called when HasUnstoredChecksums becomes true. It must not use the mirror.
	Unstored func()
	// Account is charged for the memory of the checksums. It may be nil.
	Account *budget.Account
}

// Leg is one copy.
type Leg struct {
	ID           uint32
	Data, Bitmap block.Disk
	Sums         block.Disk // the segments of the checksums, one after the other
	// Slow reports whether the leg answers slowly. A read that compares the legs only as a precaution leaves it out.
	// Slow may be nil.
	Slow func() bool
	// Distance ranks the legs for reads, the lowest first. It must be cheap.
	Distance func() int
	// Inherited is how many bytes from the start it had up to date before this mirror's first write. Resync
	// copies only what was written there since.
	Inherited uint64
	// Copied is how many bytes from the start Resync has brought up to date. Only its Pace may read it.
	Copied uint64
}

// legs are the attached ones at one time. The current ones come first; the others are being resynced.
type legs struct {
	all     []*Leg
	current int
}

// Mirror is a disk. Any goroutine may use it.
type Mirror struct {
	c        Config
	size     atomic.Uint64
	legs     atomic.Pointer[legs]
	tracking atomic.Bool // writes are marked
	flushes  flushCounter
	direct   layer.Gate // of the requests that are passed through

	locks      rangeLocks
	bitmap     bitmap
	unequal    blockSet   // where current legs may differ, so that a read has to wait
	equalizing rangeLocks // by number of region, so that one copy serves all who wait for it
	buffers    quota
	bad        badSectors
	policy     atomic.Pointer[ErrorPolicy]
	checksums  atomic.Pointer[checksums]
	refunded   atomic.Bool
	unverified blockSet // see SkipMarked

	mu      sync.Mutex // protects active, and serializes the changes of legs
	active  []*job     // in no order
	drained sync.Cond  // active is empty
}

var errNoLeg = errors.New("the mirror has no current leg")

// ask returns the answer of an optional function of Config.
func ask(f func() bool) bool { return f != nil && f() }

// New returns a mirror without legs, and of size 0.
func New(c Config) *Mirror {
	m := &Mirror{c: c}
	m.legs.Store(&legs{})
	m.policy.Store(&ErrorPolicy{})
	m.bitmap.init(m)
	m.unequal.regionSize, m.unverified.regionSize = c.Region, c.Region
	m.drained.L = &m.mu
	return m
}

// Attach adds a leg. One that is not current gets all writes from now on, and no reads.
func (m *Mirror) Attach(l *Leg, current bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := m.without(l)
	if current {
		m.legs.Store(&legs{slices.Insert(now.all, now.current, l), now.current + 1})
	} else {
		m.legs.Store(&legs{append(now.all, l), now.current})
	}
}

// Detach removes a leg. Requests may still be in flight on it.
func (m *Mirror) Detach(l *Leg) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.legs.Store(m.without(l))
}

// without returns a copy of the legs that lacks one.
func (m *Mirror) without(l *Leg) *legs {
	now := m.legs.Load()
	next := &legs{slices.Clone(now.all), now.current}
	if i := slices.Index(next.all, l); i >= 0 {
		next.all = slices.Delete(next.all, i, i+1)
		if i < next.current {
			next.current--
		}
	}
	return next
}

// Size returns how much of the legs is used.
func (m *Mirror) Size() uint64 { return m.size.Load() }

// SetSize sets how much of the legs is used. All attached legs have that size.
func (m *Mirror) SetSize(size uint64) {
	m.size.Store(size)
	if c := m.checksums.Load(); c != nil {
		c.table.Grow(size)
	}
}

// AwaitBeyond waits for the copies, scrubs and stores that may still use the legs beyond a size, to which SetSize has
// shrunk the mirror.
func (m *Mirror) AwaitBeyond(size uint64) {
	m.locks.awaitFrom(size)
	if c := m.checksums.Load(); c != nil {
		c.segments.awaitFrom(size / checksum.SegmentData)
	}
}

// Track begins to mark writes, for a mirror whose stored bitmap does not matter: it is new, or is about to get a second
// leg or checksums. All earlier writes are stable when it returns nil, including those of an earlier owner.
func (m *Mirror) Track() error {
	if !m.tracking.Load() {
		m.bitmap.distrustActivity()
		m.flushes.uncounted.Store(true)
		m.tracking.Store(true)
	}
	if !m.flushes.uncounted.Load() {
		return nil
	}
	m.direct.Wait()
	err := m.Flush()
	if err == nil {
		m.flushes.uncounted.Store(false)
	}
	return err
}

// Load reads the bitmaps of the attached legs, and starts tracking writes. unequal says that the last writer stopped
// with writes in flight, or without storing its checksums. Call Load after UseChecksums and before the first write.
// Unless that writer has flushed the legs, call FlushLegs first.
func (m *Mirror) Load(size uint64, unequal bool) error {
	if err := m.bitmap.load(size); err != nil {
		return err
	}
	m.tracking.Store(true)
	if unequal && (m.legs.Load().current > 1 || m.HasChecksums()) {
		m.eachActive(size, m.unequal.addRegion)
	}
	return nil
}

// Info implements block.Disk.
func (m *Mirror) Info() block.Info {
	return block.Info{Size: m.size.Load(), Sector: m.c.Sector, Physical: m.c.Sector, Queues: 1, Cache: true, Discard: true}
}

// firstQueue is the queue of the legs that queue 0 is mapped to. It differs between volumes, so that guests
// with few queues together use all of a disk's.
func (m *Mirror) firstQueue() int { return int(uint16(m.c.ID)) }

// Submit implements block.Disk.
func (m *Mirror) Submit(queue int, batch []*block.Request) {
	info := m.Info()
	queue += m.firstQueue()
	b := layer.Begin(&m.direct, queue)
	for _, r := range batch {
		err := info.Check(r)
		if err == nil && r.Op == block.WriteZeroes {
			err = block.ErrUnsupported
		}
		if err != nil {
			r.Finish(err, false)
		} else if !m.passThrough(b, r) {
			m.begin(queue, r)
		}
	}
	b.End()
}

// passThrough sends a request to the only leg, if nothing else has to be done for it.
func (m *Mirror) passThrough(b *layer.Batch, r *block.Request) bool {
	j := b.Job(r)
	legs, tracking := m.legs.Load(), m.tracking.Load()
	switch {
	case r.Op == block.Flush && tracking && !m.flushes.needed():
		b.Add(j)
	case legs.current == 1 && !tracking && (m.bad.count.Load() == 0 && !m.HasChecksums() || r.Op == block.Flush):
		j.To(legs.all[0].Data, r.Offset, r.Length)
		b.Add(j)
	default:
		j.Drop()
		return false
	}
	return true
}

// Abort implements block.Disk. A write that it ends still goes to all legs, from the mirror's copy
// of its data, and later ones wait for it.
func (m *Mirror) Abort(mine func(*block.Request) bool) {
	m.mu.Lock()
	var jobs []*job
	for _, j := range m.active {
		if j.request != nil && mine(j.request) {
			j.aborted, jobs = true, append(jobs, j)
		}
	}
	m.mu.Unlock()
	for _, j := range jobs {
		j.giveBack()
	}
	for _, l := range m.legs.Load().all {
		m.direct.Abort(l.Data, mine)
		l.Data.Abort(func(r *block.Request) bool { // also its reads of checksums, which go to the same LUNs
			j, ok := r.Done.(*job)
			return ok && slices.Contains(jobs, j)
		})
	}
}

// Recall takes the reads back that wait for a leg, so that they try another.
func (m *Mirror) Recall(l *Leg) {
	l.Data.Abort(func(r *block.Request) bool { return r.Op == block.Read })
}

// Drain waits until the requests that are in flight, or were aborted, have ended.
func (m *Mirror) Drain() {
	m.direct.Wait()
	m.mu.Lock()
	defer m.mu.Unlock()
	for len(m.active) > 0 {
		m.drained.Wait()
	}
}

// NextData implements block.Disk. Only the private pool above knows the holes.
func (m *Mirror) NextData(at uint64) (start, length uint64) { return block.AllData(m, at) }

// OnResize implements block.Disk. Its only user sets the size itself, by SetSize.
func (m *Mirror) OnResize(func()) {}

// Close implements block.Disk. The legs stay open.
func (m *Mirror) Close() error {
	m.Drain()
	return nil
}

// currentLegs returns a copy of the list of current legs.
func (m *Mirror) currentLegs() []*Leg {
	legs := m.legs.Load()
	return slices.Clone(legs.all[:legs.current])
}

// quickLegs returns the current legs that are not slow. If all are slow, it returns all.
func (m *Mirror) quickLegs() []*Leg {
	if quick := slices.DeleteFunc(m.currentLegs(), func(l *Leg) bool { return l.Slow != nil && l.Slow() }); len(quick) > 0 {
		return quick
	}
	return m.currentLegs()
}

// nearest returns the current leg for a read, except those that were tried; nil if there is none.
func (m *Mirror) nearest(tried []*Leg) (best *Leg) {
	legs, least := m.legs.Load(), 0
	for _, l := range legs.all[:legs.current] {
		if d := l.Distance(); (best == nil || d < least) && !slices.Contains(tried, l) {
			best, least = l, d
		}
	}
	return best
}
