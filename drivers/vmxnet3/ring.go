package vmxnet3

import (
	"sync/atomic"

	"ringo/drivers/dma"
)

const (
	// ringSize is the number of descriptors on a NIC with up to two queue pairs; others have half.
	ringSize       = 512
	descriptorSize = 16
)

// ring is a ring of descriptors or completions. Positions keep counting beyond its end. An entry is valid if its
// generation bit matches its position: 1 in the first round, then alternating.
type ring struct {
	words []atomic.Uint64 // two for each entry
	addr  uint64
	size  uint32 // a power of two
}

func (c *card) newRing(size uint32) (ring, error) {
	b, err := c.alloc(size * descriptorSize)
	if err != nil {
		return ring{}, err
	}
	return ring{dma.View[atomic.Uint64](b.Bytes), b.Addr, size}, nil
}

func (r *ring) index(position uint32) uint32 { return position & (r.size - 1) }

func (r *ring) generation(position uint32) uint64 {
	if position&r.size == 0 {
		return 1
	}
	return 0
}

// put writes a descriptor. The second word has the generation bit, and comes last.
func (r *ring) put(position uint32, first, second uint64) {
	r.words[2*r.index(position)].Store(first)
	r.words[2*r.index(position)+1].Store(second)
}

// completion reads an entry, if the device has written it.
func (r *ring) completion(position uint32) (first, second uint64, ok bool) {
	second = r.words[2*r.index(position)+1].Load()
	if second>>completionGenShift != r.generation(position) {
		return 0, 0, false
	}
	return r.words[2*r.index(position)].Load(), second, true
}

// locate returns the position from from on that has an index, and whether it is before to.
func (r *ring) locate(index, from, to uint32) (position uint32, ok bool) {
	ahead := r.index(index - from)
	return from + ahead, index < r.size && ahead < to-from
}
