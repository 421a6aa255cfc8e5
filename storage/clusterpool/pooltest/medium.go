package pooltest

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"slices"
)

const (
	sectorSize = 512
	pageSize   = 4096
)

// page is a part of a medium. It is never modified, so that any number of places can share it.
type page *[pageSize]byte

var (
	zeroes    page = new([pageSize]byte)
	discarded      = page(bytes.Repeat([]byte{0xdd}, pageSize))
)

// medium is sparse memory behind a volatile cache.
type medium struct {
	pages map[uint64]page // as they are read; a missing one is zeroes
	older map[uint64]page // what is stable of those that are only in the cache
	bad   map[uint64]bool // they cannot be read until they are written
}

func newMedium() medium { return medium{map[uint64]page{}, map[uint64]page{}, map[uint64]bool{}} }

// patch is a write to a part of one page.
type patch struct {
	number   uint64
	from, to uint64
	data     page
}

// span divides a range into patches of the same content.
func span(offset, length uint64, data page) []patch {
	all := make([]patch, 0, length/pageSize+2)
	for end := offset + length; offset < end; {
		p := patch{offset / pageSize, offset % pageSize, min(offset%pageSize+end-offset, pageSize), data}
		all, offset = append(all, p), offset+p.to-p.from
	}
	return all
}

// gather copies the data of a write.
func gather(offset, length uint64, pieces [][]byte) []patch {
	all := span(offset, length, zeroes)
	var from []byte
	for i, p := range all {
		for at := p.from; at < p.to; {
			if len(from) == 0 {
				from, pieces = pieces[0], pieces[1:]
			}
			n := min(p.to-at, uint64(len(from)))
			if bytes.Equal(from[:n], discarded[:]) {
				all[i].data = discarded
			} else if !bytes.Equal(from[:n], zeroes[:n]) {
				if all[i].data == zeroes {
					all[i].data = new([pageSize]byte)
				}
				copy(all[i].data[at:], from[:n])
			}
			from, at = from[n:], at+n
		}
	}
	return all
}

// scatter copies the data of a read.
func scatter(all []patch, pieces [][]byte) {
	var to []byte
	for _, p := range all {
		for data := p.data[p.from:p.to]; len(data) > 0; {
			if len(to) == 0 {
				to, pieces = pieces[0], pieces[1:]
			}
			n := copy(to, data)
			to, data = to[n:], data[n:]
		}
	}
}

func (m *medium) get(number uint64) page {
	if p := m.pages[number]; p != nil {
		return p
	}
	return zeroes
}

// read fills patches, and reports whether all pages are good.
func (m *medium) read(all []patch) (good bool) {
	good = true
	for i, p := range all {
		all[i].data, good = m.get(p.number), good && !m.bad[p.number]
	}
	return good
}

func (p patch) over(old page) page {
	if p.to-p.from == pageSize {
		return p.data
	}
	next := *old
	copy(next[p.from:p.to], p.data[p.from:])
	return &next
}

func (m *medium) write(p patch, stable bool) {
	now, older := m.get(p.number), m.older[p.number]
	switch {
	case !stable && older == nil:
		m.older[p.number] = now
	case stable && older != nil:
		m.older[p.number] = p.over(older)
	}
	if m.pages[p.number] = p.over(now); m.pages[p.number] == zeroes {
		delete(m.pages, p.number)
	}
	delete(m.bad, p.number)
}

func (m *medium) flush() { clear(m.older) }

// loseCache keeps some of the cached pages, loses some, and tears the others.
func (m *medium) loseCache() {
	for _, number := range slices.Sorted(maps.Keys(m.older)) {
		kept := []uint64{0, pageSize, rand.Uint64N(pageSize/sectorSize) * sectorSize}[rand.N(3)]
		m.pages[number] = patch{from: 0, to: kept, data: m.get(number)}.over(m.older[number])
	}
	m.flush()
}
