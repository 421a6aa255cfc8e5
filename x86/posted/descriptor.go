package posted

import "sync/atomic"

// Parts of Descriptor.control.
const (
	on        = 1 << 0 // outstanding notification
	sn        = 1 << 1 // suppress notification
	nvShift   = 16     // notification vector, 8 bits
	ndstShift = 32     // notification destination, 32 bits
)

// Descriptor is a posted-interrupt descriptor, aligned to its size of 64 bytes.
// The processor has its address.
//
// Whoever gives the virtual processor an interrupt requests the vector and then
// notifies: the first to do so since the last time that anybody has looked sets
// ON and sends the notification vector to the CPU that the descriptor names. If
// the guest runs there the processor clears ON and moves the requests to the
// virtual APIC without an exit. If not, the interrupt comes to the host, and the
// owner looks before the guest runs on.
//
// The owner keeps to this: while the descriptor is open, ON set means that a
// notification is on its way or that the owner will look before it enters the
// guest. It clears ON first and takes the requests then, all of them. So
// whoever finds ON set may leave the rest to others.
type Descriptor struct {
	requests [8]atomic.Uint32 // PIR, a bit for each vector
	control  atomic.Uint64    // ON, SN, NV and NDST
	_        [3]uint64
}

// Target is where notifications go: control without ON and SN.
type Target uint64

// TargetOf makes the Target for a notification vector of the CPU whose local
// APIC has an ID, in xAPIC or in x2APIC mode.
func TargetOf(vector uint8, apicID uint32, x2APIC bool) Target {
	if !x2APIC {
		apicID = apicID & 0xFF << 8
	}
	return Target(uint64(vector)<<nvShift | uint64(apicID)<<ndstShift)
}

// Vector is the notification vector.
func (t Target) Vector() uint8 { return uint8(t >> nvShift) }

// APICID is the ID of the local APIC.
func (t Target) APICID(x2APIC bool) uint32 {
	if !x2APIC {
		return uint32(t>>ndstShift) >> 8 & 0xFF
	}
	return uint32(t >> ndstShift)
}

// Used reports whether the descriptor was ever open. If not, nobody has requested
// anything.
func (d *Descriptor) Used() bool { return d.control.Load() != 0 }

// Open reports whether a request may be left to the processor: the owner has named
// a target and not suppressed notifications.
func (d *Descriptor) Open() bool {
	c := d.control.Load()
	return c != 0 && c&sn == 0
}

// Request requests a vector. Notify must follow, or whatever else makes the
// owner look.
func (d *Descriptor) Request(vector uint8) { d.requests[vector>>5].Or(1 << (vector & 31)) }

// Notice is what has to follow a request.
type Notice uint8

const (
	NoticeNone Notice = iota // somebody else is about to notify
	NoticeSend               // send the target's vector to the target's APIC
	NoticeWake               // the virtual processor does not run: make its owner look
)

// Notify sets ON unless notifications are suppressed. Between NoticeSend and the
// sending nothing may hold the caller up: others rely on it.
func (d *Descriptor) Notify() (Target, Notice) {
	for {
		c := d.control.Load()
		switch {
		case c == 0 || c&sn != 0:
			return 0, NoticeWake
		case c&on != 0:
			return 0, NoticeNone
		case d.control.CompareAndSwap(c, c|on):
			return Target(c), NoticeSend
		}
	}
}

// Admit opens the descriptor, which is new or suppressed: the virtual processor
// is on the CPU of t and will be entered there. Owner only.
func (d *Descriptor) Admit(t Target) { d.control.Store(uint64(t)) }

// Suppress closes it: from here Notify gives NoticeWake. It reports whether
// requests may be there. Owner only.
func (d *Descriptor) Suppress() (look bool) { return d.control.Swap(sn)&on != 0 }

// Clear clears ON and reports whether it was set: requests may be there. The owner
// calls it after the host has taken interrupts and before it enters the guest,
// because a notification may have been among them.
func (d *Descriptor) Clear() (look bool) {
	return d.control.Load()&on != 0 && d.control.And(^uint64(on))&on != 0
}

// Take takes the requests of vectors 32*i to 32*i+31. Owner only, after ON was
// cleared.
func (d *Descriptor) Take(i uint32) uint32 {
	if r := &d.requests[i&7]; r.Load() != 0 {
		return r.Swap(0)
	}
	return 0
}
