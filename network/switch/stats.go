package vswitch

import (
	"sync/atomic"

	"ringo/network/offload"
)

// Drop is the reason why a frame did not go on.
type Drop uint8

const (
	passed Drop = iota
	// By what the sender did.
	Malformed      // lengths, headers or offload words that are not true
	TooLarge       // for the MTU of the network or of the receiver
	WrongVLAN      // one that the port does not carry, or two tags
	Reserved       // for the next bridge only: 01:80:C2:00:00:00 to 0F
	SpoofedMAC     // a source that the port may not use
	TakenMAC       // the MAC of another port
	TooManyMACs    // a new source beyond those that the port may learn
	SpoofedAddress // an IP address that is not the port's, or a router's word
	OverRate       // above the port's rate
	Unreachable    // for a port that the sender may not reach, or the sender itself
	Inactive       // came in by an uplink that is not in use
	// By what the receiver is.
	NoRoom     // it did not take the frame
	NoReceiver // nobody is connected, or the port is down
	// In both directions.
	Disconnected // the port is disconnected
	Filtered     // by its Filter
	drops
)

// String is the reason as the counters name it.
func (d Drop) String() string {
	names := [drops]string{
		"passed", "malformed", "too large", "wrong VLAN", "reserved", "spoofed MAC", "taken MAC", "too many MACs",
		"spoofed address", "over rate", "unreachable", "inactive uplink", "no room", "no receiver", "disconnected", "filtered",
	}
	if d < drops {
		return names[d]
	}
	return "unknown"
}

// Flow counts frames in one direction. Dropped ones are not among Frames.
type Flow struct {
	Frames, Bytes uint64
	Drops         [drops]uint64 // by reason
}

// Dropped is the number of frames that did not go on, for whatever reason.
func (f *Flow) Dropped() uint64 {
	n := uint64(0)
	for _, d := range f.Drops {
		n += d
	}
	return n
}

// Stats are a port's counters, as its owner sees them. Frames that were passed on
// uncut count once.
type Stats struct {
	Sent, Received Flow
}

func (s *Stats) add(o Stats) {
	s.Sent.add(&o.Sent)
	s.Received.add(&o.Received)
}

func (f *Flow) add(o *Flow) {
	f.Frames += o.Frames
	f.Bytes += o.Bytes
	for i, n := range o.Drops {
		f.Drops[i] += n
	}
}

// flow is a Flow that many count in. The padding keeps what senders write apart
// from what others read.
type flow struct {
	_             [64]byte
	frames, bytes atomic.Uint64
	drops         [drops]atomic.Uint64
	_             [64]byte
}

func (f *flow) load() Flow {
	l := Flow{Frames: f.frames.Load(), Bytes: f.bytes.Load()}
	for i := range f.drops {
		l.Drops[i] = f.drops[i].Load()
	}
	return l
}

func (f *flow) took(r offload.Result) {
	f.frames.Add(r.Frames)
	f.bytes.Add(r.Bytes)
	if r.NoRoom != 0 {
		f.drops[NoRoom].Add(r.NoRoom)
	}
}
