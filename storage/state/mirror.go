package state

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"ringo/internal/oplock"
)

var (
	// ErrDiverged says that two disks have each been written while the other was missing.
	ErrDiverged = errors.New("each was used while the other was missing")
	// ErrNoCopy says that no disk of a mirror is left.
	ErrNoCopy = errors.New("none of its disks is reachable")

	errSlow = fmt.Errorf("it has not answered a write for %v", stragglerTime)
)

// stragglerTime is how long a mirror waits for its other disks once one has a change. It waits so long again whenever
// one of them has ended a flush meanwhile.
const stragglerTime = 4 * time.Second

// Keeper is a Store or a Mirror.
type Keeper interface {
	Text() []byte
	Capacity() uint64
	Save(text []byte) error

	SpareSize() uint64
	ReadSpare(p []byte, offset uint64) error
	WriteSpare(p []byte, offset uint64) error

	LogSize() uint64
	ReadLog(offset, length uint64) ([][]byte, error)
	WriteLog(p []byte, offset uint64) error

	CacheCapacity() int
	ReadCache() []byte
	WriteCache(data []byte) error
}

// A Mirror keeps one text on several disks of the same size. When a disk fails, the mirror goes on without it and
// records that, so the disk is known to be outdated when it returns. Any goroutine may use it.
type Mirror struct {
	geometry atomic.Pointer[Store] // the store of any copy, used only for its sizes
	branch   atomic.Uint64
	want     atomic.Int32

	mu     oplock.Mutex // protects the fields below; held during disk I/O
	copies []*Copy
	text   []byte
	slot   slot // has the generation and the history of the last attempt to save
	// forks says that the next save must begin a new branch, because a disk outside copies may have the last one.
	forks bool
}

// NewMirror returns a mirror of the newest copy and the copies that it supersedes. want is how many disks the mirror
// should have, including missing ones. A mirror without copies keeps its text in memory until a copy joins.
func NewMirror(copies []*Copy, want int) *Mirror {
	m := &Mirror{forks: true}
	m.SetCount(want)
	if len(copies) == 0 {
		return m
	}
	newest, rivals := Newest(copies)
	m.text, m.slot = newest.Text(), newest.found
	m.geometry.Store(newest.store)
	m.branch.Store(m.slot.history.last())
	onBranch := 0
	for _, c := range copies {
		if !slices.Contains(rivals, c) {
			m.copies, c.current = append(m.copies, c), c.found == newest.found
		}
		if c.found.history.last() == m.slot.history.last() {
			onBranch++
		}
	}
	m.forks = onBranch < want || m.slot.history.last() == 0
	return m
}

// SetCount changes how many disks the mirror should have, including missing ones.
func (m *Mirror) SetCount(want int) { m.want.Store(int32(want)) }

// Branch identifies the set of disks that has the last save. A copy that lacks it is outdated.
func (m *Mirror) Branch() uint64 { return m.branch.Load() }

// Text returns the text that was saved last. The caller must not change it.
func (m *Mirror) Text() []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.text
}

// Capacity returns the length of the longest text that fits. The mirror must have had a copy.
func (m *Mirror) Capacity() uint64 { return m.geometry.Load().Capacity() }

// Save writes a text to all disks. It succeeds if at least one disk has stored it.
func (m *Mirror) Save(text []byte) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.geometry.Load() == nil {
		m.text = slices.Clone(text)
		return nil
	}
	return m.save(slices.Clone(text))
}

// Repair brings the outdated copies up to date, if there are any.
func (m *Mirror) Repair() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !slices.ContainsFunc(m.copies, func(c *Copy) bool { return !c.current }) {
		return nil
	}
	return m.save(m.text)
}

// Accepts reports whether the mirror supersedes a copy, so that Join would overwrite it.
func (m *Mirror) Accepts(c *Copy) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.slot.supersedes(&c.found)
}

// Join adds a copy and brings it up to date. It fails with ErrDiverged if the copy has saves that the mirror lacks.
func (m *Mirror) Join(c *Copy) error {
	if c.found.generation == 0 {
		if err := EraseLog(c.store); err != nil {
			return err
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.slot.supersedes(&c.found) {
		return ErrDiverged
	}
	var failure error
	lost := c.Lost
	c.Lost = func(err error) { failure = err }
	m.geometry.CompareAndSwap(nil, c.store)
	m.copies = append(m.copies, c)
	if err := m.save(m.text); err != nil || failure != nil {
		c.Leave()
		return errors.Join(failure, err)
	}
	c.Lost = lost
	return nil
}

// save writes a text to all copies. It returns only when the disks that have the text also record, by a new branch,
// that the others lack it. The caller holds mu.
func (m *Mirror) save(text []byte) error {
	for {
		m.prune()
		if len(m.copies) == 0 {
			return ErrNoCopy
		}
		if m.forks {
			m.slot.history.fork()
			m.forks = false
		}
		m.slot.generation++
		next, spares := m.slot, m.spares()
		if err := m.each(func(c *Copy) error { return c.save(text, spares[c], next.generation, next.history) }); err != nil {
			return err
		}
		if !m.forks { // if a disk has dropped out, the others need another save, on a new branch
			break
		}
	}
	m.text = text
	m.branch.Store(m.slot.history.last())
	for _, c := range m.copies {
		c.current = true
	}
	if len(m.copies) >= int(m.want.Load()) {
		m.slot.history.trim()
	}
	return nil
}

// prune forgets the copies that have left.
func (m *Mirror) prune() {
	before := len(m.copies)
	m.copies = slices.DeleteFunc(m.copies, func(c *Copy) bool { return c.left.Load() })
	m.forks = m.forks || len(m.copies) < before
}

// spares returns the content of the spare area for each outdated copy, if it can be read.
func (m *Mirror) spares() map[*Copy][]byte {
	spares := map[*Copy][]byte{}
	for _, c := range m.copies {
		if c.current {
			continue
		}
		if spare := make([]byte, m.SpareSize()); m.readSpare(spare, 0) == nil {
			spares[c] = spare
		}
	}
	return spares
}

// each runs a write on all copies at once, and drops the copies on which it fails. If it fails on all of them, none is
// dropped.
func (m *Mirror) each(write func(*Copy) error) (err error) {
	type result struct {
		copy *Copy
		err  error
	}
	results, failed := make(chan result, len(m.copies)), map[*Copy]error{}
	for _, c := range m.copies {
		failed[c] = errSlow
		go func() { results <- result{c, write(c)} }()
	}
	var late <-chan time.Time
	var flushes uint64 // when late was set
	for waiting := len(m.copies); waiting > 0; {
		select {
		case r := <-results:
			waiting--
			failed[r.copy], err = r.err, errors.Join(err, r.err)
			if r.err == nil && late == nil {
				late, flushes = time.After(stragglerTime), m.countFlushes()
			}
		case <-late:
			if now := m.countFlushes(); now != flushes {
				late, flushes = time.After(stragglerTime), now
			} else {
				waiting = 0
			}
		}
	}
	if late == nil {
		return err
	}
	for _, c := range m.copies {
		if failed[c] == nil {
			continue
		}
		c.Leave()
		if c.Lost != nil {
			c.Lost(failed[c])
		}
	}
	m.prune()
	return nil
}

func (m *Mirror) countFlushes() (n uint64) {
	for _, c := range m.copies {
		n += c.store.flushes.Load()
	}
	return n
}

// writeAside writes to the spare area or the cache of all disks. If a disk misses the write, a save follows, which
// records that disk as outdated.
func (m *Mirror) writeAside(write func(*Store) error) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.prune()
	if len(m.copies) == 0 {
		return ErrNoCopy
	}
	if err := m.each(func(c *Copy) error { return write(c.store) }); err != nil || !m.forks {
		return err
	}
	return m.save(m.text)
}

// SpareSize returns the size of the spare area on each disk.
func (m *Mirror) SpareSize() uint64 { return m.geometry.Load().SpareSize() }

// WriteSpare writes to the spare area of all disks.
func (m *Mirror) WriteSpare(p []byte, offset uint64) error {
	p = slices.Clone(p) // a disk that is given up may still read it
	return m.writeAside(func(s *Store) error { return s.WriteSpare(p, offset) })
}

// ReadSpare reads the spare area from the first current disk that answers.
func (m *Mirror) ReadSpare(p []byte, offset uint64) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.readSpare(p, offset)
}

func (m *Mirror) readSpare(p []byte, offset uint64) error {
	err := ErrNoCopy
	for _, c := range m.copies {
		if err != nil && c.current && !c.left.Load() {
			err = c.store.ReadSpare(p, offset)
		}
	}
	return err
}

// CacheCapacity returns the length of the longest data that WriteCache takes.
func (m *Mirror) CacheCapacity() int { return m.geometry.Load().CacheCapacity() }

// WriteCache replaces the cache on all disks.
func (m *Mirror) WriteCache(data []byte) error {
	data = slices.Clone(data)
	return m.writeAside(func(s *Store) error { return s.WriteCache(data) })
}

// ReadCache returns the first intact cache on a current disk, or nil.
func (m *Mirror) ReadCache() (data []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, c := range m.copies {
		if data == nil && c.current && !c.left.Load() {
			data = c.store.ReadCache()
		}
	}
	return data
}
