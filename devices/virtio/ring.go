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
// and arm are called with the queue's serving locked, publish and wants with its
// mu; the two sides share nothing but the size.
type ring interface {
	// take copies the next chain's direct descriptors to c; false if there is
	// none. An indirect one is not added, but given back: its flags are not 0.
	take(w *memory.Windows, c *Chain) (indirect descriptor, ok bool, err error)
	// untake undoes the take that gave c.
	untake(c *Chain)
	// arm reports whether a chain is available. If not, the driver notifies when it
	// makes the next one available.
	arm(w *memory.Windows) bool
	// suppress lets the driver make n more entries available without a notification, until the next arm. n may be
	// allEntries. It reports false without VIRTIO_F_EVENT_IDX.
	suppress(w *memory.Windows, n uint16) bool
	// publish gives chains back, shows them to the driver together, and reports whether it wants
	// an interrupt for them.
	publish(w *memory.Windows, chains []*Chain) bool
	// wants reports whether the driver wants an interrupt for what was published from one
	// place to another, less than a round behind it. mark is where the last publish
	// began and ended.
	wants(w *memory.Windows, from, to position) bool
	mark() (from, to position)
	// areas are the sizes in bytes and the alignments of the areas.
	areas() (sizes, align [3]uint64)

	save(e *snapshot.Encoder)
	load(d *snapshot.Decoder)
}

// fence is a word whose store orders all other accesses.
type fence struct{ word atomic.Uint32 }

// full keeps loads after it from being done before stores in front of it.
func (f *fence) full() { f.word.Store(0) }
