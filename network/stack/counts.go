package stack

import (
	"sync/atomic"

	"ringo/network/tcp"
)

// Stats are counters since the stack was made.
type Stats struct {
	Received, Sent Flow
	Malformed      uint64    // headers, lengths or checksums that are wrong
	NotCarried     uint64    // fragments, protocols and options that the node does not take
	NoRoom         uint64    // came faster than they were worked on
	Unsent         uint64    // the network had no room
	Restarts       uint64    // after a panic
	Bulk           tcp.Stats // since the last restart
}

// Flow counts frames and their bytes.
type Flow struct{ Frames, Bytes uint64 }

type flow struct{ frames, bytes atomic.Uint64 }

func (f *flow) add(size int) { f.addAll(1, size) }

func (f *flow) addAll(frames, bytes int) {
	f.frames.Add(uint64(frames))
	f.bytes.Add(uint64(bytes))
}

func (f *flow) load() Flow { return Flow{f.frames.Load(), f.bytes.Load()} }

type counts struct {
	received, sent                                flow
	malformed, notCarried, noRoom, unsent, starts atomic.Uint64
}

func (c *counts) load() Stats {
	return Stats{
		Received: c.received.load(), Sent: c.sent.load(),
		Malformed: c.malformed.Load(), NotCarried: c.notCarried.Load(),
		NoRoom: c.noRoom.Load(), Unsent: c.unsent.Load(), Restarts: c.starts.Load() - 1,
	}
}
