package virtio

import (
	"sync/atomic"

	"ringo/memory"
	"ringo/snapshot"
)

// Areas of a queue, in the order of its Windows.
const (
	areaDesc   = iota // descriptors
	areaDriver        // written by the driver
	areaDevice        // written by the device
)

// ring is one of the two formats of a queue. Its methods get open Windows. take
// and arm are called with the queue's serving locked, put and publish with its
// mu; the two sides share nothing but the size.
type ring interface {
	// take copies the next chain's direct descriptors to c; false if there is
	// none. An indirect one is not added, but given back: its flags are not 0.
	take(w *memory.Windows, c *Chain) (indirect descriptor, ok bool, err error)
	// untake undoes the take that gave c.
	untake(c *Chain)
	// arm tells whether a chain is available. If not, the driver notifies when it
	// makes the next one available.
	arm(w *memory.Windows) bool
	// put gives a chain back. The driver need not see it before publish.
	put(w *memory.Windows, c *Chain, written uint32)
	// publish shows the driver what was put, and tells whether it wants an
	// interrupt for it.
	publish(w *memory.Windows) bool
	// wants tells whether the driver wants an interrupt for what was published from one
	// place to another, less than a round behind it. mark is where the last publish
	// began and ended.
	wants(w *memory.Windows, from, to position) bool
	mark() (from, to position)
	// areas are the sizes in bytes and the alignments of the areas.
	areas() (sizes, align [3]uint64)

	save(e *snapshot.Encoder)
	load(d *snapshot.Decoder)
}

// loadDescriptor copies descriptor i. The half with the flags comes first: what
// the driver wrote before them is there too.
func loadDescriptor(w *memory.Window, i uint16) descriptor {
	addr, half := w.LoadPair(uint64(i) * 16)
	d := decode(half)
	d.addr = addr
	return d
}

// decode takes the second half of a descriptor apart as a split ring has it: a
// packed one has flags and link the other way round.
func decode(half uint64) descriptor {
	return descriptor{len: uint32(half), flags: uint16(half >> 32), link: uint16(half >> 48)}
}

// fence is a word whose store orders all other accesses.
type fence struct{ word atomic.Uint32 }

// full keeps loads after it from being done before stores in front of it.
func (f *fence) full() { f.word.Store(0) }
