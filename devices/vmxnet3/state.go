package vmxnet3

import (
	"ringo/devices"
	"ringo/memory"
	"ringo/network/ether"
	"ringo/snapshot"
)

// Limits of the interface.
const (
	maxTxQueues       = 8    // Linux: VMXNET3_MAX_TX_QUEUES
	maxRxQueues       = 32   // Linux: none
	maxInterrupts     = 25   // Linux: VMXNET3_MAX_INTRS
	maxRingSize       = 4096 // Linux: VMXNET3_TX_RING_MAX_SIZE
	maxCompletionSize = 8192 // Linux: VMXNET3_RC_RING_MAX_SIZE

	allInterrupts  = 1<<maxInterrupts - 1
	descriptorSize = 16
)

// state is what is saved. It is written under both locks, unless a field says otherwise.
type state struct {
	mac     ether.MAC
	shared  uint64 // the address of the driver's configuration
	result  uint32 // of the last command
	plugged bool   // the link as the driver is told; under mu alone

	sent     [maxTxQueues]counters // under turn alone
	received counters              // under mu alone
	session
}

// session is what the driver has set up. A reset clears it.
type session struct {
	active bool
	halted bool // by an address that is not RAM; under mu alone

	features           uint64
	headsOnly          bool   // a long frame continues in head buffers, and not in body buffers
	queueTable         uint64 // the address of the queues' descriptions
	txQueues, rxQueues uint8
	txRings            [maxTxQueues]txQueue // under turn alone
	rxRings            rxQueue              // under mu alone
	filter             filter

	autoMask       bool
	eventInterrupt uint8
	events         uint32
	// These are under mu alone.
	linkEventDue    bool
	masked, pending uint32 // a bit for each interrupt
	asserted        bool   // the pin, until the driver reads the cause register
}

// ring is a ring of descriptors, and the place of the next one.
type ring struct {
	base       uint64
	size, next uint16
	generation uint8 // 0 or 1: the bit that a descriptor of this lap has
}

// isSound reports whether each of the ring's descriptors lies in one page, and has an index that a completion can hold.
func (r *ring) isSound(most uint16) bool {
	return r.base%descriptorSize == 0 && r.size <= most && r.next < max(r.size, 1) && r.generation <= 1
}

func (r *ring) at() memory.GPA { return memory.GPA(r.base + uint64(r.next)*descriptorSize) }

func (r *ring) advance() {
	r.next++
	if r.next >= r.size {
		r.next, r.generation = 0, r.generation^1
	}
}

type txQueue struct {
	descriptors, completions ring
	interrupt                uint8
}

type rxQueue struct {
	buffers     [2]ring // the second has only body buffers, and may be empty
	completions ring
	interrupt   uint8
}

// isSound reports whether an active NIC can work with the session.
func (s *session) isSound() bool {
	sound := s.txQueues <= maxTxQueues && s.rxQueues <= maxRxQueues && s.eventInterrupt < maxInterrupts
	for i := range s.txRings {
		q := &s.txRings[i]
		sound = sound && q.descriptors.isSound(maxRingSize) && q.completions.isSound(maxRingSize) && q.interrupt < maxInterrupts
	}
	q := &s.rxRings
	sound = sound && q.buffers[0].isSound(maxRingSize) && q.buffers[1].isSound(maxRingSize)
	return sound && q.completions.isSound(maxCompletionSize) && q.interrupt < maxInterrupts
}

var schema = snapshot.Schema{Name: "vmxnet3", Version: 1}

// Schema names the saved state.
func (n *NIC) Schema() snapshot.Schema { return schema }

func (r *ring) visit(f devices.Fields) {
	f.Visit("ring-base", &r.base)
	f.Visit("ring-size", &r.size)
	f.Visit("ring-next", &r.next)
	f.Visit("ring-generation", &r.generation)
}

func (s *state) visit(f devices.Fields) {
	f.Bytes("mac", s.mac[:])
	f.Visit("shared", &s.shared)
	f.Visit("result", &s.result)
	f.Visit("plugged", &s.plugged)
	f.Visit("active", &s.active)
	f.Visit("halted", &s.halted)
	f.Visit("features", &s.features)
	f.Visit("heads-only", &s.headsOnly)
	f.Visit("queue-table", &s.queueTable)
	f.Visit("tx-queues", &s.txQueues)
	f.Visit("rx-queues", &s.rxQueues)
	for i := range s.txRings {
		s.txRings[i].descriptors.visit(f)
		s.txRings[i].completions.visit(f)
		f.Visit("interrupt", &s.txRings[i].interrupt)
		f.Uint64s("sent", s.sent[i][:])
	}
	s.rxRings.buffers[0].visit(f)
	s.rxRings.buffers[1].visit(f)
	s.rxRings.completions.visit(f)
	f.Visit("interrupt", &s.rxRings.interrupt)
	f.Uint64s("received", s.received[:])
	s.filter.visit(f)
	f.Visit("auto-mask", &s.autoMask)
	f.Visit("event-interrupt", &s.eventInterrupt)
	f.Visit("events", &s.events)
	f.Visit("link-event-due", &s.linkEventDue)
	f.Visit("masked", &s.masked)
	f.Visit("pending", &s.pending)
	f.Visit("asserted", &s.asserted)
}

// Save writes the state. Frames in the backlog are lost.
func (n *NIC) Save(e *snapshot.Encoder) error {
	n.turn.Lock()
	defer n.turn.Unlock()
	n.mu.Lock()
	defer n.mu.Unlock()
	n.state.visit(devices.Fields{Encoder: e})
	return e.Err()
}

// Restore takes back a state.
func (n *NIC) Restore(from snapshot.Schema, d *snapshot.Decoder) error {
	if err := from.Require(schema); err != nil {
		return err
	}
	s := new(state)
	s.visit(devices.Fields{Decoder: d})
	if !s.isSound() {
		d.Refuse("ring-size", "a ring or an interrupt is not where it can be")
	}
	if err := d.Done(); err != nil {
		return err
	}
	n.turn.Lock()
	defer n.turn.Unlock()
	n.mu.Lock()
	defer n.mu.Unlock()
	n.state, n.rx.delivered = *s, false
	n.rx.backlog.Drop()
	n.intx.Force(n.asserted)
	return nil
}
