package route

import (
	"iter"
	"slices"

	"ringo/memory/budget"
	"ringo/storage/block"
	"ringo/storage/layer"
)

const (
	// MaxKept is how many bytes of unflushed writes a node keeps for one LUN. A write that finds no room goes with FUA.
	MaxKept = 48 << 20
	// flushFrom is the amount at which the queue flushes by itself. The rest takes the writes during that flush.
	flushFrom = 32 << 20
	// chargeStep is the unit in which the account is charged, so that few writes have to ask it.
	chargeStep = 1 << 20

	// No extent crosses a multiple of span. Each is in the hash chain of its span. The number of chains is prime, or
	// writes to the same place in each volume, such as its journal, would share one chain.
	span       = 64 << 10
	spanChains = 1021
)

// keptWrites has the writes that a LUN has answered, and that may be only in its volatile cache. A later write or
// discard replaces what it overlaps, so the extents are disjoint, and may be written again in any order.
//
// queue.mu protects it.
type keptWrites struct {
	account *budget.Account
	used    uint64 // bytes, of the writes here and of those in flight that will be kept
	charged uint64

	writes []*keptWrite
	lost   int                  // how many of them are lost
	clock  uint64               // counts the answered writes that need a flush
	chains *[spanChains]*extent // nil before the first write

	freeWrites  []*keptWrite
	freeExtents *extent
}

// keptWrite is one write.
type keptWrite struct {
	port           *Port
	buffer         *layer.Buffer
	offset, length uint64
	answered       uint64 // the clock when the LUN last answered it
	// lost says that the LUN may have lost it. No flush covers it until it is written again.
	lost bool
}

// extent is a part of a kept write that nothing has replaced.
type extent struct {
	write  *keptWrite
	offset uint64
	data   []byte
	next   *extent // in its chain
}

func (e *extent) end() uint64 { return e.offset + uint64(len(e.data)) }

// reserve takes the room for a buffer of n bytes, if there is any.
func (k *keptWrites) reserve(n uint64) bool {
	if k.used+n > MaxKept {
		return false
	}
	if needs := roundToStep(k.used + n); needs > k.charged {
		if !k.account.Take(needs - k.charged) {
			return false
		}
		k.charged = needs
	}
	k.used += n
	return true
}

func roundToStep(n uint64) uint64 { return (n + chargeStep - 1) / chargeStep * chargeStep }

// free frees a buffer for which room was reserved.
func (k *keptWrites) free(b *layer.Buffer) {
	k.used -= b.Size()
	b.Free()
}

// refund returns the memory that no write needs to the account.
func (k *keptWrites) refund() {
	needs := roundToStep(k.used)
	k.account.Give(k.charged - needs)
	k.charged = needs
}

// add keeps a write that was just answered. data is a part of the buffer, for which room was reserved.
func (k *keptWrites) add(port *Port, buffer *layer.Buffer, data []byte, offset uint64) {
	if k.chains == nil {
		k.chains = new([spanChains]*extent)
	}
	k.replace(offset, uint64(len(data)))
	w := k.newWrite()
	*w = keptWrite{port: port, buffer: buffer, offset: offset, length: uint64(len(data)), answered: k.tick()}
	k.writes = append(k.writes, w)
	for len(data) > 0 {
		n := min(uint64(len(data)), span-offset%span)
		k.link(w, offset, data[:n])
		offset += n
		data = data[n:]
	}
}

func (k *keptWrites) tick() uint64 {
	k.clock++
	return k.clock
}

func (k *keptWrites) newWrite() *keptWrite {
	last := len(k.freeWrites) - 1
	if last < 0 {
		return new(keptWrite)
	}
	w := k.freeWrites[last]
	k.freeWrites = k.freeWrites[:last]
	return w
}

// link enters an extent at the head of its chain.
func (k *keptWrites) link(w *keptWrite, offset uint64, data []byte) {
	e := k.freeExtents
	if e == nil {
		e = new(extent)
	}
	k.freeExtents = e.next
	head := &k.chains[offset/span%spanChains]
	*e = extent{write: w, offset: offset, data: data, next: *head}
	*head = e
}

// overlapping yields the extents that overlap a range. The caller may shorten each one, and removes it by emptying its
// data.
func (k *keptWrites) overlapping(offset, length uint64) iter.Seq[*extent] {
	return func(yield func(*extent) bool) {
		if len(k.writes) == 0 || length == 0 {
			return
		}
		first, end := offset/span, offset+length
		for i := range min((end-1)/span+1-first, spanChains) {
			for link := &k.chains[(first+i)%spanChains]; *link != nil; {
				e := *link
				if e.offset < end && offset < e.end() && !yield(e) {
					return
				}
				if len(e.data) > 0 {
					link = &e.next
					continue
				}
				*link = e.next
				*e = extent{next: k.freeExtents}
				k.freeExtents = e
			}
		}
	}
}

// replace forgets what is kept of a range, which a later request has changed.
func (k *keptWrites) replace(offset, length uint64) {
	end := offset + length
	var tail extent // of the one extent that may extend beyond both ends
	for e := range k.overlapping(offset, length) {
		switch {
		case e.offset >= offset:
			gone := min(end, e.end()) - e.offset
			e.offset += gone
			e.data = e.data[gone:]
		case e.end() > end:
			tail = extent{write: e.write, offset: end, data: e.data[end-e.offset:]}
			fallthrough
		default:
			e.data = e.data[:offset-e.offset]
		}
	}
	if tail.write != nil {
		k.link(tail.write, tail.offset, tail.data)
	}
}

// overlay copies the kept data into a read that the LUN has answered. A LUN that has lost its cache may answer reads
// before the node notices that.
func (k *keptWrites) overlay(r *block.Request) {
	for e := range k.overlapping(r.Offset, r.Length) {
		from, to := max(e.offset, r.Offset), min(e.end(), r.Offset+r.Length)
		data := e.data[from-e.offset : to-e.offset]
		var few [4][]byte
		for _, piece := range layer.Slice(few[:0], r.Pieces, from-r.Offset, to-from) {
			data = data[copy(piece, data):]
		}
	}
}

// extentsOf yields what is left of a write.
func (k *keptWrites) extentsOf(w *keptWrite) iter.Seq[*extent] {
	return func(yield func(*extent) bool) {
		for e := range k.overlapping(w.offset, w.length) {
			if e.write == w && !yield(e) {
				return
			}
		}
	}
}

// forget drops the selected writes.
func (k *keptWrites) forget(selected func(*keptWrite) bool) {
	k.writes = slices.DeleteFunc(k.writes, func(w *keptWrite) bool {
		if !selected(w) {
			return false
		}
		for e := range k.extentsOf(w) {
			e.data = nil
		}
		if w.lost {
			k.lost--
		}
		k.free(w.buffer)
		*w = keptWrite{}
		k.freeWrites = append(k.freeWrites, w)
		return true
	})
	k.refund()
}

// flushed drops the writes that a flush has made stable. clock is the time at which that flush was sent.
func (k *keptWrites) flushed(clock uint64) {
	k.forget(func(w *keptWrite) bool { return w.answered <= clock && !w.lost })
}

// loseAll marks all writes as lost.
func (k *keptWrites) loseAll() {
	for _, w := range k.writes {
		w.lost = true
	}
	k.lost = len(k.writes)
}

// rewritten notes that the LUN has a lost write again.
func (k *keptWrites) rewritten(w *keptWrite) {
	w.lost = false
	w.answered = k.tick()
	k.lost--
}

// has reports whether a write of a port is kept.
func (k *keptWrites) has(p *Port) bool {
	return slices.ContainsFunc(k.writes, func(w *keptWrite) bool { return w.port == p })
}
