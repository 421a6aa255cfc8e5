package virtio

import (
	"fmt"
	"sync"
	"sync/atomic"

	"ringo/devices/dma"
	"ringo/memory"
)

// noVector disables the interrupt of a queue, or of the configuration.
const noVector = 0xFFFF

// queueRegisters are a queue's registers, apart from the vector. Device.mu guards them.
type queueRegisters struct {
	size               uint16
	enabled            bool
	desc, driver, used uint64 // addresses of the areas
	resetting          bool   // until the last chain is back
}

// Queue is one virtqueue. Chains that the driver makes available are popped, and
// pushed when they are done, in any order and from any goroutine.
type Queue struct {
	Index  int
	device *Device
	max    uint16
	regs   queueRegisters

	serving sync.Mutex
	turn    int    // work that may still be done before others have their turn
	over    bool   // some was left
	drained bool   // the ring was empty in this turn, and is armed
	foreign bool   // the turn began with TryBegin
	frames  uint64 // Memory.Used at its start
	ring    ring   // changes only under both locks
	in      *memory.Windows
	near    *memory.Recent
	section memory.Section // in which in is open, if inside
	inside  bool
	room    int // chains that the driver may still offer, without those that have returned
	spare   *Chain
	again   []*Chain // those that Pop gives first, from the end
	table   []byte   // copy of an indirect table that is not in one frame
	loan    dma.Loan // for the slices of the chains
	polling polling

	mu       sync.Mutex
	live     bool // the queue is enabled; changes only under both locks
	out      *memory.Windows
	far      *memory.Recent
	done     []*Chain // on their way back
	freed    *Chain
	kept     []*Chain
	quiet    bool // between Gather and Show
	lazy     lazy
	late     []*Chain // done, but their status has no frame
	starved  bool     // Pop waits for a chain to come back
	returned int      // chains that have gone back and are not in room yet

	vector   atomic.Uint32
	busy     atomic.Int32 // chains that the Model has
	waiting  atomic.Int32 // kept and again
	requeued atomic.Bool  // the next deferred turn takes what is kept

	frozen []*Chain // the chains that the Model keeps during this pause

	coalescing coalescing
}

// newRing makes a ring of the format that the driver has chosen.
func newRing(size uint16, features uint64) ring {
	event := features&FeatureEvent != 0
	if features&FeaturePacked != 0 {
		return &packed{
			size: size, event: event,
			next: position{wrap: true}, used: position{wrap: true}, shown: position{wrap: true},
		}
	}
	return &split{size: size, event: event, armed: ^uint16(0)}
}

// open makes the ring that the registers describe.
func (q *Queue) open(g *queueRegisters, features uint64) (r ring, in, out *memory.Windows, err error) {
	r = newRing(g.size, features)
	sizes, align := r.areas()
	var ranges [3]memory.Range
	for i, a := range [3]uint64{g.desc, g.driver, g.used} {
		if a%align[i] != 0 {
			return nil, nil, nil, fmt.Errorf("queue %d: area at %#x is not aligned to %d", q.Index, a, align[i])
		}
		ranges[i] = memory.Range{GPA: memory.GPA(a), Size: sizes[i]}
	}
	if in, err = q.device.host.Memory.NewWindows(ranges[:]...); err != nil {
		return nil, nil, nil, fmt.Errorf("queue %d: %w", q.Index, err)
	}
	out, err = q.device.host.Memory.NewWindows(ranges[:]...)
	return r, in, out, err
}

// validSize reports whether the queue can have that many descriptors.
func (q *Queue) validSize(n uint16, features uint64) bool {
	return n != 0 && n <= q.max && (features&FeaturePacked != 0 || n&(n-1) == 0)
}

// attach puts the queue to work with a ring.
func (q *Queue) attach(r ring, in, out *memory.Windows) {
	q.serving.Lock()
	defer q.serving.Unlock()
	q.mu.Lock()
	defer q.mu.Unlock()
	q.ring = r
	q.in = in
	q.out = out
	q.live = true
	q.room, q.returned = int(q.regs.size), 0
}

// detach takes the ring away. Chains that the Model has are forgotten when they
// come back.
func (q *Queue) detach() {
	q.serving.Lock()
	defer q.serving.Unlock()
	q.mu.Lock()
	defer q.mu.Unlock()
	q.live = false
	q.lazy.owed = false
	for _, list := range []*[]*Chain{&q.kept, &q.again} {
		for _, c := range *list {
			c.next, q.freed = q.freed, c
		}
		*list = (*list)[:0]
	}
	q.waiting.Store(0)
	q.shed()
}
