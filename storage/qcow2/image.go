package qcow2

import (
	"errors"
	"fmt"
	"sync/atomic"

	"ringo/internal/limits"
	"ringo/memory/budget"
	"ringo/storage/block"
	"ringo/storage/layer"
)

const (
	cacheSize = 4 << 20           // bytes of L2 tables, and of refcount blocks
	maxChain  = limits.Qcow2Chain // images one below the other
)

// Options say how an image is opened.
type Options struct {
	ReadOnly bool
	// Backing opens an image's backing file, by name and format ("raw" or "qcow2"). The disk that
	// it returns holds the file's bytes; a qcow2 image in it is opened here. It is closed with the
	// image.
	Backing func(name, format string) (block.Disk, error)
	// Account is charged until Close for the tables and full caches of the image and its backing files.
	Account *budget.Account

	depth int
}

// Image is an image as a disk. The disk that it lies on stays open; if that is
// larger than the file was, the image can grow into it.
type Image struct {
	header
	below       block.Disk
	disk        uint64 // its size
	backing     block.Disk
	backingSize uint64 // the backing disk's size
	covered     uint64 // bytes that an L2 table describes
	info        block.Info
	slots       []slot
	account     *budget.Account
	charged     uint64

	gate    layer.Gate
	worker  *layer.Worker
	closed  atomic.Bool
	changed atomic.Bool // a flush has more to do than to flush the disk below

	// Only the worker uses the remaining fields.
	cached    []*slot // the slots with a table in memory
	maxCached int     // limit of tables, and of refcount blocks
	freed     []uint64
	refs      refcounts
	inflater
}

// Open reads an image.
func Open(d block.Disk, o Options) (*Image, error) {
	h, err := readHeader(d)
	if err != nil {
		return nil, err
	}
	m := &Image{header: *h, below: d, disk: d.Info().Size, info: d.Info(), covered: h.cluster() * (h.cluster() / 8)}
	m.maxCached = int(max(4, cacheSize/m.cluster()))
	m.info.ReadOnly = m.info.ReadOnly || o.ReadOnly
	m.account = o.Account
	if err := m.charge(m.heapBytes()); err != nil {
		return nil, err
	}
	if err := m.readL1(); err != nil {
		return nil, m.abandon(err)
	}
	if err := m.openBacking(o); err != nil {
		return nil, m.abandon(err)
	}
	sector := uint64(m.info.Sector)
	m.info.Size, m.info.Cache = (m.Size+sector-1)/sector*sector, true // clusters are whole sectors
	m.info.Discard, m.info.Zeroes = !m.info.ReadOnly, !m.info.ReadOnly
	m.info.Model = "qcow2 image"
	m.worker = layer.NewWorker(m.slow, func() { m.closed.Store(true) })
	if !m.info.ReadOnly {
		if err := m.prepare(); err != nil {
			return nil, m.abandon(err)
		}
	}
	return m, nil
}

func (m *Image) openBacking(o Options) error {
	if m.backingName == "" {
		return nil
	}
	name, format := m.backingName, m.backingFormat
	if o.Backing == nil {
		return fmt.Errorf("%w: it needs the backing file %q, and none was given", ErrUnsupported, name)
	}
	if err := m.refuseBacking(o.depth); err != nil {
		return err
	}
	d, err := o.Backing(name, format)
	if err != nil {
		return fmt.Errorf("backing file %q: %w", name, err)
	}
	if format == "qcow2" {
		o.depth, o.ReadOnly = o.depth+1, true
		image, err := Open(d, o)
		if err != nil {
			_ = d.Close()
			return fmt.Errorf("backing file %q: %w", name, err)
		}
		d = &chained{image, d}
	}
	m.backing, m.backingSize = d, d.Info().Size
	m.info.Sector = max(m.info.Sector, d.Info().Sector)
	m.info.Physical = max(m.info.Physical, m.info.Sector)
	return nil
}

// refuseBacking checks that the backing file can be used at a depth of the chain.
func (h *header) refuseBacking(depth int) error {
	switch name, format := h.backingName, h.backingFormat; {
	case format != "raw" && format != "qcow2":
		return fmt.Errorf("%w: the format of its backing file %s is %s, but must be raw or qcow2; qemu-img rebase -u -F sets it", ErrUnsupported, limits.Quote(name), limits.Quote(format))
	case depth == maxChain:
		return fmt.Errorf("%w: it has more than %d backing files", ErrUnsupported, maxChain)
	}
	return nil
}

// chained is an image and its underlying disk, which are closed together.
type chained struct {
	*Image
	file block.Disk
}

func (c *chained) Close() error {
	return errors.Join(c.Image.Close(), c.file.Close())
}

// abandon releases the resources that Open has taken.
func (m *Image) abandon(err error) error {
	m.refund(m.charged)
	if m.backing != nil {
		_ = m.backing.Close()
	}
	return err
}

// Info implements block.Disk.
func (m *Image) Info() block.Info { return m.info }

// Abort implements block.Disk, if the disks below do, for requests that change no
// table.
func (m *Image) Abort(mine func(*block.Request) bool) {
	m.gate.Abort(m.below, mine)
	if m.backing != nil {
		m.gate.Abort(m.backing, mine)
	}
}

// OnResize implements block.Disk. An image is not resized while it is open.
func (m *Image) OnResize(func()) {}

// Close makes everything stable.
func (m *Image) Close() error {
	m.closed.Store(true)
	if !m.worker.Close() {
		return nil
	}
	m.gate.Wait()
	err := m.worker.Err() // after a panic the tables in memory may be anything
	if err == nil && !m.info.ReadOnly {
		if err = m.commit(); err == nil {
			err = m.writeRefcounts()
		}
	}
	return m.abandon(err)
}

// Submit forwards requests for mapped clusters, and queues the others for the worker.
func (m *Image) Submit(queue int, batch []*block.Request) {
	b := layer.Begin(&m.gate, queue)
	for _, r := range batch {
		if err := m.info.Check(r); err != nil {
			r.Finish(err, false)
		} else if !m.send(b, r) {
			m.worker.Add(r)
		}
	}
	b.End()
}

// send forwards a request if all of it is mapped.
func (m *Image) send(b *layer.Batch, r *block.Request) bool {
	j := b.Job(r)
	if m.closed.Load() || !m.mapRequest(j, r) {
		j.Drop()
		return false
	}
	b.Add(j)
	return true
}

// mapRequest maps a request to the disks below. It returns false if that needs a table that is not
// in memory, or a change of metadata.
func (m *Image) mapRequest(j *layer.Job, r *block.Request) bool {
	switch r.Op {
	case block.Read:
	case block.Write:
		if r.FUA && m.changed.Load() {
			return false
		}
	case block.Flush:
		if !m.changed.Load() {
			j.To(m.below, 0, 0)
			return true
		}
		return false
	default:
		return false
	}
	for j.Done() < r.Length {
		at := r.Offset + j.Done()
		s := &m.slots[at/m.covered]
		entry := uint64(0)
		if t := s.cached.Load(); t != nil {
			entry = t.entries[at%m.covered/m.cluster()].Load()
		} else if s.entry.Load()&offsetMask != 0 {
			return false
		}
		if r.Op == block.Write && !m.writable(entry) || !m.mapCluster(j, entry, at, min(r.Length-j.Done(), m.cluster()-at%m.cluster())) {
			return false
		}
	}
	return true
}

// writable says whether a cluster can be written where it is.
func (m *Image) writable(entry uint64) bool {
	return entry&flagCopied != 0 && entry&(flagCompressed|flagZero) == 0 && entry&offsetMask != 0
}

// mapCluster maps the next n bytes of a request to the cluster of an entry. It returns false if
// that is compressed or invalid.
func (m *Image) mapCluster(j *layer.Job, entry, at, n uint64) bool {
	switch {
	case entry&flagCompressed != 0:
		return false
	case entry&flagZero != 0:
		j.Zeroes(n)
	case entry&offsetMask != 0:
		if !m.validEntry(entry) {
			return false
		}
		j.To(m.below, entry&offsetMask+at%m.cluster(), n)
	default:
		if at < m.backingSize {
			below := min(n, m.backingSize-at)
			j.To(m.backing, at, below)
			n -= below
		}
		if n > 0 {
			j.Zeroes(n)
		}
	}
	return true
}
