package probe

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"ringo/network/ether"
	"ringo/network/packet"
)

const (
	solicitations = 3
	// secondAnswer is how long Owners waits after the first answer, in case another machine has the same address.
	secondAnswer = 50 * time.Millisecond
	maxOwners    = 8

	arpSize                     = 28
	solicitation, advertisement = 135, 136
)

// Owners asks which other machines on the link have an address, and returns their MAC addresses. If target is from, it
// sends a duplicate address probe, which changes nobody's cache.
func (h Host) Owners(ctx context.Context, from, target netip.Addr) (all []ether.MAC) {
	found, stop := watch(h.Wire, func(frame []byte) (ether.MAC, bool) { return claim(frame, target) })
	defer stop()
	take := func(mac ether.MAC) bool {
		if mac != h.MAC && !mac.IsGroup() && !slices.Contains(all, mac) && len(all) < maxOwners {
			all = append(all, mac)
		}
		return len(all) > 0
	}
	for i := 0; i < solicitations && len(all) == 0 && ctx.Err() == nil; i++ {
		h.solicit(from, target)
		collect(ctx, found, h.Patience/solicitations, take)
	}
	collect(ctx, found, secondAnswer, func(mac ether.MAC) bool {
		take(mac)
		return false
	})
	return all
}

func (h Host) solicit(from, target netip.Addr) {
	if target.Is4() {
		if from == target {
			from = netip.IPv4Unspecified()
		}
		request := []byte{0, 1, 8, 0, 6, 4, 0, 1}
		h.Wire.Emit(frameOf(broadcast, h.MAC, packet.TypeARP, request, h.MAC[:], from.AsSlice(), make([]byte, 6), target.AsSlice()))
		return
	}
	a := target.As16()
	message := append([]byte{solicitation, 0, 0, 0, 0, 0, 0, 0}, a[:]...)
	if from == target {
		from = netip.IPv6Unspecified()
	} else {
		message = append(append(message, 1, 1), h.MAC[:]...) // the source's link-layer address
	}
	group := netip.AddrFrom16([16]byte{0xFF, 2, 11: 1, 0xFF, a[13], a[14], a[15]})
	h.sendICMP(ether.MAC{0x33, 0x33, 0xFF, a[13], a[14], a[15]}, from, group, message)
}

// claim returns the MAC address that an ARP reply or a neighbour advertisement gives for an address.
func claim(frame []byte, target netip.Addr) (ether.MAC, bool) {
	if len(frame) >= packet.HeaderSize+arpSize && be.Uint16(frame[12:]) == packet.TypeARP {
		arp := frame[packet.HeaderSize:]
		return ether.MAC(arp[8:]), be.Uint16(arp[6:]) == 2 && netip.AddrFrom4([4]byte(arp[14:])) == target
	}
	const options, targetAddress = 24, 2
	p, ok := icmpOf(frame)
	if m := p.message; !ok || !p.from.Is6() || m[0] != advertisement || len(m) < options || netip.AddrFrom16([16]byte(m[8:])) != target {
		return ether.MAC{}, false
	} else if len(m) >= options+8 && m[options] == targetAddress {
		return ether.MAC(m[options+2:]), true
	}
	return ether.MAC(frame[6:]), true
}
