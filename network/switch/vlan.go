package vswitch

import "ringo/network/packet"

const (
	vlanBits     = 0x0FFF
	priorityBits = 0xF000 // with the drop-eligible bit
	dropEligible = 0x1000
)

// vlans is the set of VLANs that a port carries.
type vlans struct {
	untagged uint16
	tagged   [(vlanBits + 1) / 64]uint64
}

func newVLANs(untagged uint16, tagged []uint16) vlans {
	v := vlans{untagged: untagged}
	for _, id := range tagged {
		v.tagged[id/64] |= 1 << (id % 64)
	}
	return v
}

// allVLANs is a port to the outside, where only one VLAN has no tags.
func allVLANs(untagged uint16) vlans {
	v := vlans{untagged: untagged}
	for id := uint16(1); id <= maxVLAN; id++ {
		if id != untagged {
			v.tagged[id/64] |= 1 << (id % 64)
		}
	}
	return v
}

func (v *vlans) hasTagged(id uint16) bool { return v.tagged[id/64]&(1<<(id%64)) != 0 }

// carries reports whether frames of the VLAN leave by the port.
func (v *vlans) carries(id uint16) bool { return id == v.untagged || v.hasTagged(id) }

func (v *vlans) isTrunk() bool { return v.tagged != [len(v.tagged)]uint64{} }

// overlap reports whether two ports have a VLAN in common.
func (v *vlans) overlap(o *vlans) bool {
	for i := range v.tagged {
		if v.tagged[i]&o.tagged[i] != 0 {
			return true
		}
	}
	return v.carries(o.untagged) || o.carries(v.untagged)
}

// eachTagged calls f for those with tags.
func (v *vlans) eachTagged(f func(id uint16)) {
	for id := uint16(1); id <= maxVLAN; id++ {
		if v.hasTagged(id) {
			f(id)
		}
	}
}

// take removes the tag of a frame that comes in, and tells its VLAN and priority.
// A tag with VLAN 0 is for the priority only. A frame that has one more tag is
// refused: some receivers look behind any number of them, and what is there would
// pass unchecked.
func (v *vlans) take(p *packet.Packet) (id, priority uint16, ok bool) {
	if p.Network == packet.HeaderSize { // most frames
		return v.untagged, 0, p.Type != packet.TypeServiceTag
	}
	return v.takeTag(p)
}

func (v *vlans) takeTag(p *packet.Packet) (id, priority uint16, ok bool) {
	tci, _ := p.Tag()
	id, priority = tci&vlanBits, tci&priorityBits
	if id == 0 {
		id = v.untagged
	} else if !v.hasTagged(id) {
		return id, priority, false
	}
	p.Untag()
	return id, priority, p.Type != packet.TypeVLAN && p.Type != packet.TypeServiceTag
}

// give makes the frame's tag what the port wants.
func (v *vlans) give(p *packet.Packet, id, priority uint16) {
	if id == v.untagged {
		p.Untag()
		return
	}
	p.Retag(id | priority)
}
