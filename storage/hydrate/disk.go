package hydrate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringo/storage/block"
	"ringo/storage/layer"
)

// closeTimeout is how long Close waits for a volume that holds its requests, before it closes the volume under them.
const closeTimeout = 30 * time.Second

// ErrDamaged marks the error of a Source that will not get the data by waiting. Any other error is retried.
var ErrDamaged = errors.New("the backup is damaged")

// Source has the initial content of a volume. Any goroutine may use it. Its methods return soon after ctx has ended.
type Source interface {
	// ReadAt fills p.
	ReadAt(ctx context.Context, p []byte, at uint64) error
	// NextData returns the first offset from at on that may hold data, or the volume's size.
	NextData(ctx context.Context, at uint64) (uint64, error)
}

// Config has the parts of a Disk.
type Config struct {
	Volume block.Disk
	Map    block.Disk // its content comes from NewMap
	Header Header     // of Map
	Source Source
	// Pacer is shared by the disks whose sources compete for one link.
	Pacer *Pacer
	// OnDemand turns reading ahead off, so that the volume gets only what the guest uses.
	OnDemand bool
}

// Disk is a volume together with the source of its missing segments.
type Disk struct {
	block.Forward // to the volume
	segments      *segmentMap
	source        Source
	pacer         *Pacer
	onDemand      bool
	locks         layer.RangeLock // on segments
	readAheads    chan struct{}   // a semaphore

	life     context.Context // ends when Close begins
	end      context.CancelFunc
	finished atomic.Bool // all segments are stored, and the map disk is closed
	closeMap func() error
	close    func() error

	mu         sync.Mutex     // guards what follows, and orders running.Add before Close
	running    sync.WaitGroup // all that uses the volume or the map
	queued     []*operation   // requests that need the source or the range lock, the oldest first
	served     []*operation   // those that a worker has
	workers    int
	toCommit   []*block.Request // flushes and FUA writes that wait for the next commit
	inCommit   []*block.Request // those that the commit under way completes
	committing bool             // the goroutine for them runs
	outage     error            // the source's last error; nil after a success
	damage     error            // the last ErrDamaged
}

// Heap returns the most memory that a Disk takes without Copy: for its map until Close, and for buffers until Finish.
func Heap(h Header) (segments, buffers uint64) {
	const copiesOfMap = 5 // present, stored, staged, and a buffer of up to twice the size
	buffers = maxWorkers*max(fetchSize, h.Segment) + maxReadAheads*max(readAheadSize, h.Segment)
	return copiesOfMap * h.pages() * pageSize, buffers
}

// Open reads the map. The Disk then owns the volume and the map disk. After an error both stay the caller's.
func Open(c Config) (*Disk, error) {
	if size := c.Volume.Info().Size; size != c.Header.Size {
		return nil, fmt.Errorf("%w: it is for %d bytes, and the volume has %d", ErrBadMap, c.Header.Size, size)
	}
	m, err := loadMap(c.Map, c.Header)
	if err != nil {
		return nil, err
	}
	d := &Disk{segments: m, source: c.Source, pacer: c.Pacer, onDemand: c.OnDemand, readAheads: make(chan struct{}, maxReadAheads)}
	d.Below = c.Volume
	d.life, d.end = context.WithCancel(context.Background())
	d.closeMap = once(c.Map.Close)
	d.close = once(d.shutDown)
	return d, nil
}

// Submit implements block.Disk.
func (d *Disk) Submit(queue int, batch []*block.Request) {
	if d.finished.Load() {
		d.Below.Submit(queue, batch)
		return
	}
	info, start := d.Info(), 0
	for i, r := range batch {
		err := info.Check(r)
		if d.life.Err() != nil {
			err = block.ErrGone
		}
		if err == nil && d.passes(r) {
			continue
		}
		if start < i {
			d.Below.Submit(queue, batch[start:i])
		}
		start = i + 1
		if err == nil {
			err = d.enqueue(r)
		}
		if err != nil {
			r.Finish(err, false)
		}
	}
	if start < len(batch) {
		d.Below.Submit(queue, batch[start:])
	}
}

// passes reports whether a request can go straight to the volume. If it then changes a segment that is not stored,
// the next flush has to store the map.
func (d *Disk) passes(r *block.Request) bool {
	m := d.segments
	if r.Op == block.Flush {
		return m.owed.Load() == m.paid.Load()
	}
	if r.Offset+r.Length > m.Size { // the volume has grown just after Finish
		return true
	}
	touched := m.touched(r.Offset, r.Length)
	switch {
	case m.stored.all(touched):
		return true
	case !m.present.all(touched):
		return false
	case r.Op == block.Read:
		return true
	case r.FUA:
		return false
	}
	m.owed.Add(1)
	return true
}

// NextData implements block.Disk. Until the end it knows no holes, since the volume's holes may be missing data.
func (d *Disk) NextData(at uint64) (start, length uint64) {
	if d.finished.Load() {
		return d.Below.NextData(at)
	}
	return block.AllData(d, at)
}

// Abort implements block.Disk.
func (d *Disk) Abort(mine func(*block.Request) bool) {
	d.giveUp(mine)
	d.Below.Abort(mine)
}

// giveUp ends those of the layer's own waiting requests that mine selects.
func (d *Disk) giveUp(mine func(*block.Request) bool) {
	var aborted []*block.Request
	take := func(r *block.Request) bool {
		if !mine(r) {
			return false
		}
		aborted = append(aborted, r)
		return true
	}
	d.mu.Lock()
	d.queued = slices.DeleteFunc(d.queued, func(o *operation) bool { return take(o.request) })
	d.toCommit = slices.DeleteFunc(d.toCommit, take)
	d.inCommit = slices.DeleteFunc(d.inCommit, take)
	for _, o := range d.served {
		if mine(o.request) {
			o.cancel()
		}
	}
	d.mu.Unlock()
	for _, r := range aborted {
		r.Finish(block.ErrAborted, false)
	}
}

// Status describes a Disk at one moment.
type Status struct {
	Present, Size uint64    // bytes
	WaitingSince  time.Time // of the guest's oldest request for missing segments; zero if there is none
	Outage        error     // why the source's last read has failed; nil if it has succeeded
	Damage        error     // the last ErrDamaged
}

// Status returns the present state. It waits for no disk.
func (d *Disk) Status() Status {
	m := d.segments
	d.mu.Lock()
	defer d.mu.Unlock()
	s := Status{Present: m.presentBytes(), Size: m.Size, Outage: d.outage, Damage: d.damage}
	if len(d.served) > 0 {
		s.WaitingSince = d.served[0].since
	}
	return s
}

// enter registers a user of the volume, who calls running.Done. It fails once Close has begun.
func (d *Disk) enter() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.life.Err() != nil {
		return false
	}
	d.running.Add(1)
	return true
}

// Finish closes the map disk, which the caller may then delete. It fails unless Copy has succeeded. From then on the
// Disk only passes requests on.
func (d *Disk) Finish() error {
	m := d.segments
	m.committing.Lock()
	defer m.committing.Unlock()
	if !m.stored.all(m.whole()) {
		return errors.New("the volume is not whole yet")
	}
	d.finished.Store(true)
	return d.closeMap()
}

// Close implements block.Disk. Requests that wait for the source are aborted, and the map is stored.
func (d *Disk) Close() error { return d.close() }

func (d *Disk) shutDown() (err error) {
	closeVolume := once(d.Below.Close)
	defer time.AfterFunc(closeTimeout, func() {
		go d.closeMap() // the calls below get the results
		_ = closeVolume()
	}).Stop()

	d.mu.Lock()
	d.end()
	d.mu.Unlock()
	d.giveUp(func(*block.Request) bool { return true })
	d.running.Wait()
	if !d.finished.Load() {
		err = d.segments.commit(context.Background(), d.Below)
	}
	return errors.Join(err, d.closeMap(), closeVolume())
}

// once is sync.OnceValue for a function that waits for a disk. Its other callers wait on a channel, which a simulated
// clock recognizes.
func once(f func() error) func() error {
	var begun atomic.Bool
	var err error
	done := make(chan struct{})
	return func() error {
		if !begun.Swap(true) {
			defer close(done)
			err = f()
			return err
		}
		<-done
		return err
	}
}
