package firewall

import (
	"slices"
	"time"

	"ringo/network/conntrack"
)

// Reason says why a packet was dropped.
type Reason uint8

// The reasons.
const (
	passed       Reason = iota
	Denied              // by a rule, or because none allows it
	NoConnection        // it answers or quotes a packet that was not seen
	Invalid             // its headers are broken or hidden, or it is a fragment without the first one
	TableFull           // it is allowed, but cannot be tracked
	reasons
)

// Drop describes a dropped packet.
type Drop struct {
	conntrack.Tuple
	Direction conntrack.Direction
	Kind      conntrack.Kind
	Reason    Reason
}

// dropLog lists the first few drops since it was last read.
type dropLog struct {
	drops [8]Drop
	count int // includes the drops that did not fit in the list

	// listedGroups has the protocols of which a packet for a group was listed in the hour groupsHour.
	listedGroups [256]bool
	groupsHour   time.Duration
}

func (l *dropLog) forgetGroups() { clear(l.listedGroups[:]) }

// listsGroup reports whether a packet for a group is the first of its protocol in this hour, and fits in the list.
func (l *dropLog) listsGroup(protocol uint8, now time.Duration) bool {
	if hour := now / time.Hour; hour != l.groupsHour {
		l.groupsHour = hour
		l.forgetGroups()
	}
	if l.listedGroups[protocol] || l.count >= len(l.drops) {
		return false
	}
	l.listedGroups[protocol] = true
	return true
}

// dropped counts a drop, and lists it if the policy has Log. toGroup says that it is a neighbour's broadcast or multicast.
// Few of these are listed, since they would crowd out the rest. The caller holds the lock.
func (f *Filter) dropped(why Reason, h *conntrack.Headers, toGroup bool) {
	f.drops[why]++
	l := &f.log
	if f.policy.Log && (!toGroup || h.Kind != conntrack.NotIP && l.listsGroup(h.Protocol, f.now)) {
		if l.count < len(l.drops) {
			l.drops[l.count] = Drop{h.Tuple, h.Direction, h.Kind, why}
		}
		l.count++
	}
}

// Dropped returns the first few packets that were dropped since the last call, and how many more there
// were, if the policy has Log.
func (f *Filter) Dropped() (first []Drop, more int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	first = slices.Clone(f.log.drops[:min(f.log.count, len(f.log.drops))])
	more, f.log.count = f.log.count-len(first), 0
	return first, more
}

// Stats are the counters of a filter.
type Stats struct {
	Connections, Limit int
	Drops              [reasons]uint64
}

// Stats returns the counters.
func (f *Filter) Stats() Stats {
	f.lock()
	defer f.mu.Unlock()
	return Stats{f.table.Len(f.now), f.table.Size(), f.drops}
}
