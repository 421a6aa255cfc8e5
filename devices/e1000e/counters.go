package e1000e

import (
	"math"

	"ringo/network/ether"
)

// Statistics (section 10.2.7 "Statistics Register Descriptions"). Reading clears them.
const (
	firstCounter = 0x4000 / 4
	regMPC       = 0x4010 / 4
	regROC       = 0x40AC / 4
	regTSCTC     = 0x40F8 / 4
	lastCounter  = 0x4124 / 4
)

// direction is where the counters of received or of transmitted frames are. Octets take two
// registers, and sizes six.
type direction struct{ good, total, goodOctets, totalOctets, broadcast, multicast, sizes int }

var (
	received    = direction{0x4074 / 4, 0x40D0 / 4, 0x4088 / 4, 0x40C0 / 4, 0x4078 / 4, 0x407C / 4, 0x405C / 4}
	transmitted = direction{0x4080 / 4, 0x40D4 / 4, 0x4090 / 4, 0x40C8 / 4, 0x40F4 / 4, 0x40F0 / 4, 0x40D8 / 4}
)

func isCounter(reg int) bool { return firstCounter <= reg && reg <= lastCounter }

// readCounter clears a counter of 64 bits when its upper half is read.
func (r *registers) readCounter(reg int) uint32 {
	wide := func(reg int) bool {
		return reg == received.goodOctets || reg == received.totalOctets || reg == transmitted.goodOctets || reg == transmitted.totalOctets
	}
	v := r[reg]
	if wide(reg - 1) {
		r[reg-1] = 0
	}
	if !wide(reg) {
		r[reg] = 0
	}
	return v
}

func (r *registers) add(reg, n int) { r[reg] = uint32(min(uint64(r[reg])+uint64(n), math.MaxUint32)) }

// count counts frames of one length, which is without padding and FCS.
func (r *registers) count(d *direction, to ether.MAC, frames, length int) {
	length = max(length, minFrame) + fcsSize
	r.add(d.good, frames)
	r.add(d.total, frames)
	for _, reg := range [...]int{d.goodOctets, d.totalOctets} {
		octets := uint64(r[reg+1])<<32 + uint64(r[reg]) + uint64(frames*length)
		r[reg], r[reg+1] = uint32(octets), uint32(octets>>32)
	}
	if to == ether.Broadcast {
		r.add(d.broadcast, frames)
	} else if to.IsGroup() {
		r.add(d.multicast, frames)
	}
	class := d.sizes
	for _, limit := range [...]int{64, 127, 255, 511, 1023} {
		if length > limit {
			class++
		}
	}
	r.add(class, frames)
}
