package scsi

import (
	"time"

	"ringo/storage/block"
)

// Config names a LUN and its paths.
type Config struct {
	Name      string // begins each message
	Transport Transport
	Portals   []string // one for each path, in the transport's notation
	// Sessions is the number of paths by each portal; 0 means 1. Each is an I_T nexus of its own.
	Sessions int
	// Stale are the portals on which an earlier opening may have left writes. A Disk ends those first.
	Stale []string
	LUN   uint16
	Log   func(format string, args ...any) // may be nil
	// Aborts is shared by all openings of the LUN on this node. It may be nil.
	Aborts   *block.AbortRecord
	Timeouts Timeouts // zero: the defaults
}

// Timeouts are the initiator's time limits. The target cannot change them.
type Timeouts struct {
	Connect     time.Duration // for a connection, and for each step until it can be used
	NopInterval time.Duration // silence until the target is pinged
	NopTimeout  time.Duration // silence until the connection is dropped
	Command     time.Duration // for one command, while the target is responsive
	Retry       time.Duration // longest time between two attempts to connect
	Dial        time.Duration // for the TCP connection, which then counts towards Retry; 0: as Connect
	Poll        time.Duration // between two polls for unit attentions
	Closing     time.Duration // for requests in flight when the disk is closed
	NoPath      time.Duration // for requests without a usable path, and for writes while the reservation is forgotten
	Stagger     time.Duration // before Open tries the next path too; also between two checks of a forgotten reservation
}

// DiskTimeouts are the defaults of Open.
var DiskTimeouts = Timeouts{
	Connect: 5 * time.Second, NopInterval: 1500 * time.Millisecond, NopTimeout: 4 * time.Second,
	Command: 30 * time.Second, Retry: 3 * time.Second, Poll: 10 * time.Second, Closing: 10 * time.Second,
	NoPath: 2 * time.Minute, Stagger: time.Second,
}

// RegistryTimeouts give up on a path sooner than DiskTimeouts, because the user has other ways to reach the LUN.
var RegistryTimeouts = Timeouts{
	Connect: 3 * time.Second, NopInterval: time.Second, NopTimeout: 3 * time.Second, Command: 30 * time.Second,
	Retry: time.Second, Dial: time.Second, Poll: 10 * time.Second, Closing: 10 * time.Second, Stagger: time.Second,
}
