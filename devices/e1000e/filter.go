package e1000e

import (
	"ringo/network/ether"
	"ringo/network/packet"
)

const (
	rctlEnable       = 1 << 1
	rctlAllUnicast   = 1 << 3
	rctlAllMulticast = 1 << 4
	rctlLong         = 1 << 5
	rctlSplit        = 1 << 10
	rctlBroadcast    = 1 << 15
	rctlVLANFilter   = 1 << 18
	rctlLargeBuffers = 1 << 25
	rctlStripFCS     = 1 << 26

	addresses    = 16
	addressValid = 1 << 31
)

// Lengths of frames, without the FCS.
const (
	fcsSize      = 4
	minFrame     = 60
	maxFrame     = 1518
	maxLongFrame = 16<<10 - fcsSize
)

// tag is the VLAN tag of a frame that begins with head.
func (r *registers) tag(head []byte) (tci uint16, ok bool) {
	if len(head) < packet.HeaderSize+packet.TagSize || be.Uint16(head[12:]) != uint16(r[regVET]) {
		return 0, false
	}
	return be.Uint16(head[packet.HeaderSize:]), true
}

// bit looks into a table of 4096 bits.
func (r *registers) bit(table int, i uint16) bool { return r[table+int(i&0xFFF/32)]>>(i%32)&1 != 0 }

// accepts applies the filters (section 7.1.1 "Packet Address Filtering").
func (r *registers) accepts(f *ether.Frame) bool {
	control, head := r[regRCTL], f.Pieces[0]
	if tci, ok := r.tag(head); ok && control&rctlVLANFilter != 0 && !r.bit(regVFTA, tci) {
		return false
	}
	if !r.acceptsAddress(ether.MAC(head)) {
		return false
	}
	if f.Len > maxLongFrame || f.Len > maxFrame && control&rctlLong == 0 {
		r.add(regROC, 1)
		return false
	}
	return true
}

func (r *registers) acceptsAddress(to ether.MAC) bool {
	control, low, high := r[regRCTL], le.Uint32(to[:]), le.Uint16(to[4:])
	for reg := regRA; reg < regRA+2*addresses; reg += 2 {
		if r[reg] == low && r[reg+1]&(addressValid|0x3_FFFF) == addressValid|uint32(high) {
			return true
		}
	}
	if !to.IsGroup() {
		return control&rctlAllUnicast != 0
	}
	shift := [...]int{4, 3, 2, 0}[control>>12&3]
	return control&rctlAllMulticast != 0 || to == ether.Broadcast && control&rctlBroadcast != 0 || r.bit(regMTA, high>>shift)
}
