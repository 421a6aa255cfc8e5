package core

import (
	"cmp"
	"fmt"

	"ringo/cluster/core/state"
)

// DefaultLogSize is how many bytes the journal of an installed node holds at first.
const DefaultLogSize = 16<<20 - 36<<10

// The smallest journal of the cluster is shared out as follows. What is left, a sixteenth at least, takes the growth that is
// never refused, and the entries that arrive during a compaction.
//
//	3/4   the state
//	1/32  the NVRAM that running VMs write while the state is full
//	1/16  the entries since the last compaction
//	1/32  the entries that are not committed
//	1/32  the entries on their way to a follower
func roomForState(logSize int) int   { return logSize / 4 * 3 }
func roomForNVRAM(logSize int) int   { return logSize / 32 }
func roomForEntries(logSize int) int { return logSize / 16 }
func roomInFlight(logSize int) int   { return max(logSize/32, 64<<10) }

// Room says how much of its budget the encoded state takes.
type Room struct {
	Used, Limit int
	// Smallest is the member whose journal sets the limit.
	Smallest string
}

// Free returns the bytes that changes may add.
func (r Room) Free() int { return max(r.Limit-r.Used, 0) }

// Check fails with state.ErrFull unless the state may grow by some bytes.
func (r Room) Check(bytes int) error {
	if bytes > r.Free() {
		return fmt.Errorf("%w: %s", state.ErrFull, r)
	}
	return nil
}

// String describes the usage, and how to get more room.
func (r Room) String() string {
	return fmt.Sprintf("the cluster's state takes %d of %d KiB; delete VMs, volumes or snapshots, or free space beside the cluster's log on %s, so that the log can grow",
		r.Used>>10, r.Limit>>10, r.Smallest)
}

// Room returns the budget of the state, as this node knows it.
func (c *Core) Room() Room {
	size, smallest := c.smallestLog()
	return Room{Used: c.compaction.stateSize, Limit: roomForState(size), Smallest: smallest}
}

// smallestLog returns the size of the smallest journal of the cluster, and its member.
func (c *Core) smallestLog() (size int, member string) {
	if c.state == nil {
		return c.o.LogSize, c.o.Name
	}
	k, now := &c.smallest, journalsAt{c.state, c.applied, len(c.state.Members), c.o.LogSize}
	if k.at != now {
		k.at = now
		k.size, k.member = c.findSmallestLog()
	}
	return c.smallest.size, c.smallest.member
}

// smallestJournal caches the result of smallestLog, which each read of the state needs.
type smallestJournal struct {
	at     journalsAt
	size   int
	member string
}

// journalsAt changes whenever the size of a journal may have changed.
type journalsAt struct {
	state   *state.State
	applied uint64
	members int
	own     int
}

func (c *Core) findSmallestLog() (size int, member string) {
	size, member = c.o.LogSize, c.o.Name
	for name, m := range c.state.Members {
		other := cmp.Or(m.LogSize, DefaultLogSize) // a member of an earlier release announces none
		if name != c.o.Name && m.ID != 0 && (other < size || other == size && name < member) {
			size, member = other, name
		}
	}
	return size, member
}

// SetLogSize reports that this node's journal has grown.
func (c *Core) SetLogSize(bytes int) { c.o.LogSize = bytes }

// LogSize returns how many bytes this node's journal holds.
func (c *Core) LogSize() int { return c.o.LogSize }

// admit proposes a member's change, or declines it if the state has no room for it. Only the leader decides that, since
// only it knows all changes that are under way.
func (l *leaderState) admit(c *Core, change *state.Change, data []byte) {
	demand := c.state.Demand(change)
	if _, repeated := l.admitted[change.Request]; demand > 0 && !repeated {
		room := c.Room()
		for _, bytes := range l.admitted {
			room.Used += bytes
		}
		if change.SetNVRAM != nil { // a guest that cannot store its NVRAM hangs, but what guests store must have a bound
			logSize, _ := c.smallestLog()
			room.Limit += roomForNVRAM(logSize)
		}
		if demand > room.Free() {
			data, demand = change.Declined(room.String()).Encode(), 0
		}
	}
	// If Raft drops the proposal, the member sends it again.
	if c.node.Propose(data) == nil && demand > 0 {
		l.admitted[change.Request] = demand
	}
}
