package net

import (
	"encoding/binary"
	"slices"

	"ringo/network/ether"
)

// filter is the driver's receive filter.
type filter struct {
	own          ether.MAC
	promiscuous  bool
	allMulticast bool
	allUnicast   bool
	noMulticast  bool
	noUnicast    bool
	noBroadcast  bool
	unicast      []ether.MAC
	multicast    []ether.MAC
}

// flag is a mode by its command, in the order of their numbers.
func (f *filter) flag(command uint8) *bool {
	flags := [...]*bool{
		rxPromiscuous: &f.promiscuous, rxAllMulticast: &f.allMulticast, rxAllUnicast: &f.allUnicast,
		rxNoMulticast: &f.noMulticast, rxNoUnicast: &f.noUnicast, rxNoBroadcast: &f.noBroadcast,
	}
	if int(command) >= len(flags) {
		return nil
	}
	return flags[command]
}

// changeFilter replaces the filter by a changed copy, so that senders read it without a lock.
func (m *model) changeFilter(change func(*filter)) {
	for {
		old := m.filter.Load()
		next := *old
		change(&next)
		if m.filter.CompareAndSwap(old, &next) {
			return
		}
	}
}

func (m *model) setMode(command uint8, on bool) bool {
	if m.filter.Load().flag(command) == nil {
		return false
	}
	m.changeFilter(func(f *filter) { *f.flag(command) = on })
	return true
}

// setTables replaces both tables: each is a count and addresses.
func (m *model) setTables(p []byte, long bool) bool {
	var tables [2][]ether.MAC
	for i := range tables {
		if len(p) < 4 {
			return false
		}
		n := binary.LittleEndian.Uint32(p)
		p = p[4:]
		if uint64(n)*6 > uint64(len(p)) && !long {
			return false
		}
		if n > tableMax {
			// Too many to keep: the driver filters by itself.
			return m.setMode(rxPromiscuous, true)
		}
		for ; n > 0; n-- {
			tables[i] = append(tables[i], ether.MAC(p[:6]))
			p = p[6:]
		}
	}
	m.changeFilter(func(f *filter) { f.unicast, f.multicast = tables[0], tables[1] })
	return true
}

// wants reports whether the driver wants frames for an address.
func (f *filter) wants(to ether.MAC) bool {
	switch {
	case f.promiscuous:
		return true
	case to == ether.Broadcast:
		return !f.noBroadcast
	case to.IsGroup():
		return !f.noMulticast && (f.allMulticast || slices.Contains(f.multicast, to))
	}
	return !f.noUnicast && (to == f.own || f.allUnicast || slices.Contains(f.unicast, to))
}
