package qcow2

import (
	"fmt"

	"ringo/storage/block"
	"ringo/storage/layer"
)

// slow carries out the requests that need a table, a new cluster, or a commit.
func (m *Image) slow(r *block.Request) error {
	if m.closed.Load() {
		return block.ErrGone
	}
	err := m.trimCaches()
	if err == nil && r.Op <= block.Write {
		err = m.loadAll(r)
	}
	if err == nil && m.worker.Forward(&m.gate, m.mapRequest) { // it is mapped now that the tables are loaded
		return nil
	}
	switch {
	case err != nil:
	case r.Op == block.Read:
		err = m.read(r)
	case r.Op == block.Write:
		err = m.write(r)
	case r.Op != block.Flush:
		err = m.erase(r)
	}
	if err == nil && (r.Op == block.Flush || r.FUA && r.Op != block.Read) {
		err = m.commit()
	}
	return err
}

func (m *Image) loadAll(r *block.Request) error {
	for at := r.Offset; at < r.Offset+r.Length; at = (at/m.covered + 1) * m.covered {
		if _, err := m.load(at); err != nil {
			return err
		}
	}
	return nil
}

// entryAt gives the entry for a byte of the disk. Its table is in memory, or there
// is none.
func (m *Image) entryAt(at uint64) uint64 {
	if t := m.slots[at/m.covered].cached.Load(); t != nil {
		return t.entries[at%m.covered/m.cluster()].Load()
	}
	return 0
}

// read reads a range that may have compressed clusters.
func (m *Image) read(r *block.Request) error {
	var wrong error
	err := layer.Now(&m.gate, r, func(j *layer.Job) {
		for j.Done() < r.Length {
			at := r.Offset + j.Done()
			entry, n := m.entryAt(at), min(r.Length-j.Done(), m.cluster()-at%m.cluster())
			if m.mapCluster(j, entry, at, n) {
				continue
			}
			plain, err := []byte(nil), fmt.Errorf("%w: L2 entry %#x", ErrCorrupt, entry)
			if entry&flagCompressed != 0 {
				plain, err = m.inflate(entry)
			}
			if err != nil {
				wrong = err
				j.Zeroes(n)
				continue
			}
			j.Copy(plain[at%m.cluster():][:n])
		}
	})
	if wrong != nil {
		return wrong
	}
	return err
}

// write allocates the clusters that cannot be written in place. They are mapped only once they hold
// the written data and the old data around it.
func (m *Image) write(r *block.Request) error {
	if r.Length == 0 {
		return nil
	}
	end := r.Offset + r.Length
	first, last := r.Offset/m.cluster(), (end-1)/m.cluster()
	places, fresh := make([]uint64, last-first+1), make([]bool, last-first+1)
	var err error
	for i := range places {
		at := (first + uint64(i)) * m.cluster()
		places[i], fresh[i], err = m.prepareCluster(at, max(at, r.Offset), min(at+m.cluster(), end))
		if err != nil {
			break
		}
	}
	if err == nil {
		err = layer.Now(&m.gate, r, func(j *layer.Job) {
			for j.Done() < r.Length {
				at := r.Offset + j.Done()
				j.To(m.below, places[at/m.cluster()-first]+at%m.cluster(), min(r.Length-j.Done(), m.cluster()-at%m.cluster()))
			}
		})
	}
	for i, place := range places {
		at := (first + uint64(i)) * m.cluster()
		switch {
		case !fresh[i]:
		case err != nil:
			_ = m.release(place) // if that fails, it is only lost
		default:
			m.set(m.slots[at/m.covered].cached.Load(), int(at%m.covered/m.cluster()), place|flagCopied)
		}
	}
	return err
}

// prepareCluster returns the offset at which [from, to) of the cluster at can be written, and
// whether it is a new cluster. A new one has the old content outside of the range.
func (m *Image) prepareCluster(at, from, to uint64) (place uint64, fresh bool, err error) {
	t, err := m.writableTable(at)
	if err != nil {
		return 0, false, err
	}
	entry := t.entries[at%m.covered/m.cluster()].Load()
	if m.writable(entry) {
		if !m.validEntry(entry) {
			return 0, false, fmt.Errorf("%w: L2 entry %#x", ErrCorrupt, entry)
		}
		return entry & offsetMask, false, nil
	}
	if place, err = m.alloc(); err != nil {
		return 0, false, err
	}
	if err = m.copy(at, from, place); err == nil {
		err = m.copy(to, at+m.cluster(), place+to-at)
	}
	return place, true, err
}

// copy copies the content between two offsets of a cluster to place.
func (m *Image) copy(from, to, place uint64) error {
	if from == to {
		return nil
	}
	if m.isZero(m.entryAt(from), from) {
		return layer.Clear(m.below, place, to-from)
	}
	buf := make([]byte, to-from)
	r := &block.Request{Op: block.Read, Offset: from, Length: to - from, Pieces: [][]byte{buf}}
	if err := m.read(r); err != nil {
		return err
	}
	return block.WriteAt(m.below, buf, place)
}

// isZero says whether an entry is known to read as zeroes.
func (m *Image) isZero(entry, at uint64) bool {
	if entry&flagCompressed != 0 {
		return false
	}
	return entry&flagZero != 0 || entry&offsetMask == 0 && at >= m.backingSize
}
