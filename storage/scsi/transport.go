package scsi

import (
	"context"
	"time"
)

// Transport connects the paths of one LUN. A path keeps its number and its portal for as long as the disk is open. A
// path's number is its portal's number, plus MaxPortals for each earlier session of that portal.
type Transport interface {
	// Connect opens a path. When it returns, the target port executes no command of the path's earlier
	// links any more. For a Registry it is enough that the link registers no key before that is so.
	Connect(ctx context.Context, path int, portal string) (Link, error)
	// Reinstate ends the earlier links of a path by a login at another path's portal, as far as that
	// portal knows them. It returns that portal's group tag.
	Reinstate(ctx context.Context, path int, portal string) (group int, err error)
	// Quiet reports whether this node cannot send a command of a path's earlier links any more, so that
	// a LUN reset ends them for good.
	Quiet(portal string) bool
}

// Link carries the commands of one session. It takes them by Session.Next, and ends each by Complete
// or Aborted. Those that it has not ended when Serve returns count as lost: they may still be
// executed. The session is locked for all methods after Serve.
type Link interface {
	// Group returns the target portal group tag; 0 if there is none.
	Group() int
	// MaxTransfer returns the most bytes of one command, a multiple of 4096; 0 if there is no limit.
	MaxTransfer() uint32
	// Attach gives the link its session, before any of the following methods is called.
	Attach(*Session)
	// Serve returns when the session has ended, and the link touches no command's data any more.
	Serve()

	// Ready reports whether the link takes another command.
	Ready() bool
	// Room returns how many more commands the target has offered to take. Without such an offer it is 0,
	// and the link gets only slots below Slots.
	Room() int
	// LastReceived returns when the target last answered.
	LastReceived() time.Time
	// Abort asks for the end of the command in a slot.
	Abort(slot int)
	// Reset sends LOGICAL UNIT RESET. On success the link calls ResetDone too.
	Reset() <-chan error
	// Logout begins an orderly end of the session.
	Logout()
	// Drop is called once, when the session ends. It must not block.
	Drop()
}

// A session has up to Slots commands in flight, or MaxSlots as far as its link has Room.
const (
	Slots    = 64
	MaxSlots = 512 + spareSlots
)

// Command is a SCSI command on its way through a link.
type Command struct {
	Slot  int // one that the link has had before, or the next higher
	CDB   CDB
	Write bool // data go to the target
	// The data are Length bytes of Pieces, after the first Skip.
	Pieces [][]byte
	Skip   uint64
	Length uint32
}
