package qcow2

import (
	"ringo/storage/block"
	"ringo/storage/layer"
)

// blank holds the zeroes for images that can store them only as data.
var blank [64 << 10]byte

// erase discards or clears a range: whole clusters by their entries, and for
// zeroes the ends as an ordinary write.
func (m *Image) erase(r *block.Request) error {
	end := r.Offset + r.Length
	from, to := (r.Offset+m.cluster()-1)/m.cluster()*m.cluster(), end/m.cluster()*m.cluster()
	if end == m.info.Size {
		to = (end + m.cluster() - 1) / m.cluster() * m.cluster()
	}
	if r.Op == block.WriteZeroes {
		if from >= to {
			return m.writeZeroes(r.Offset, end)
		}
		if err := m.writeZeroes(r.Offset, from); err != nil {
			return err
		}
		if err := m.writeZeroes(min(to, end), end); err != nil {
			return err
		}
	}
	for from < to {
		next := min((from/m.covered+1)*m.covered, to)
		if err := m.trimCaches(); err != nil {
			return err
		}
		if err := m.eraseIn(from, next, r); err != nil {
			return err
		}
		from = next
	}
	return nil
}

// eraseIn erases clusters of one L2 table.
func (m *Image) eraseIn(from, to uint64, r *block.Request) error {
	s := &m.slots[from/m.covered]
	if s.cached.Load() == nil && s.entry.Load()&offsetMask == 0 && (r.Op == block.Discard || from >= m.backingSize) {
		return nil
	}
	t, err := m.writableTable(from)
	if err != nil {
		return err
	}
	for at := from; at < to; at += m.cluster() {
		i := int(at % m.covered / m.cluster())
		entry := t.entries[i].Load()
		switch {
		case entry&(offsetMask|flagCompressed) == 0 && (r.Op == block.Discard || m.isZero(entry, at)):
		case r.Op == block.WriteZeroes && !r.Unmap && m.writable(entry) && m.validEntry(entry):
			err = layer.Clear(m.below, entry&offsetMask, m.cluster())
		case at >= m.backingSize:
			m.set(t, i, 0)
		case m.Version >= 3:
			m.set(t, i, flagZero)
		case r.Op == block.WriteZeroes:
			err = m.writeZeroes(at, min(at+m.cluster(), m.info.Size))
		default:
			m.set(t, i, 0)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// writeZeroes writes zeroes as data.
func (m *Image) writeZeroes(from, to uint64) error {
	for from < to {
		n := min(to-from, uint64(len(blank)))
		r := &block.Request{Op: block.Write, Offset: from, Length: n, Pieces: [][]byte{blank[:n]}}
		if err := m.loadAll(r); err != nil {
			return err
		}
		if err := m.write(r); err != nil {
			return err
		}
		from += n
	}
	return nil
}
