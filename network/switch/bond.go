package vswitch

import (
	"slices"

	"ringo/network/ether"
)

// Use is what the switch may do with an uplink while it has a link.
type Use uint8

const (
	// Backup uplinks carry the traffic while none is Distributing, one at a time (active-backup).
	Backup       Use = iota
	Blocked          // carries nothing
	Collecting       // only receives
	Distributing     // receives, and sends its share of the flows
)

// bond says which uplinks carry frames. It is never changed, only replaced.
type bond struct {
	members    []*Uplink // send
	collectors []*Uplink // receive
	slots      []int     // indexes of members; a flow's hash chooses one
}

// newBond gives each of all uplinks as many slots as there are members, and deals the slots of
// those that are not members out evenly. So a member keeps its flows when another one leaves.
func newBond(all, members, collectors []*Uplink) *bond {
	b := &bond{members: members, collectors: collectors}
	for _, u := range all {
		own := slices.Index(members, u)
		for other := range members {
			if own >= 0 {
				b.slots = append(b.slots, own)
			} else {
				b.slots = append(b.slots, other)
			}
		}
	}
	return b
}

// member is the index of the member that sends a frame. There is at least one.
func (b *bond) member(by ether.Layers, head []byte) int {
	if len(b.members) == 1 {
		return 0
	}
	return b.slots[ether.Member(by.Hash(head), len(b.slots))]
}

// SetUses changes the use of several uplinks at once.
func (s *Switch) SetUses(uses map[*Uplink]Use) {
	if moved := s.replaceBond(uses); moved {
		s.Announce()
	}
}

// choose makes the bond anew after a change of links.
func (s *Switch) choose() { s.SetUses(nil) }

// replaceBond keeps what was learned: the same addresses are behind all uplinks. It reports
// whether no member has stayed, so that the switches outside have to learn anew.
func (s *Switch) replaceBond(uses map[*Uplink]Use) (moved bool) {
	s.choice.Lock()
	defer s.choice.Unlock()
	for u, use := range uses {
		u.use = use
	}
	last := s.bond.Load()
	var members, collectors, backups []*Uplink
	for _, u := range s.uplinks {
		switch {
		case !u.link.Up():
		case u.use == Distributing:
			members, collectors = append(members, u), append(collectors, u)
		case u.use == Collecting:
			collectors = append(collectors, u)
		case u.use == Backup:
			backups = append(backups, u)
		}
	}
	wasMember := func(u *Uplink) bool { return slices.Contains(last.members, u) }
	if len(members) == 0 && len(backups) > 0 { // the active one stays, else the first takes over
		members = []*Uplink{backups[max(0, slices.IndexFunc(backups, wasMember))]}
		collectors = members
	}
	s.bond.Store(newBond(s.uplinks, members, collectors))
	return !slices.ContainsFunc(members, wasMember)
}
