package tcp

import (
	"math/bits"
	"time"

	"ringo/network/ether"
	"ringo/network/offload"
	"ringo/network/packet"
)

// Types of ICMP and ICMPv6, and a code of the first.
const (
	icmpUnreachable, fragmentationNeeded = 3, 4
	icmp6Unreachable, icmp6TooBig        = 1, 2
	icmpSize                             = 8
)

// leastMTU is what every path carries.
func leastMTU(v6 bool) int {
	if v6 {
		return 1280
	}
	return 576
}

// icmp looks for a router's report about a segment of ours: that it was too large, or a SYN that
// cannot be delivered.
func (h *Host) icmp(s *segment, f *ether.Frame) {
	m, mtu := s.first, 0
	var addresses, header []byte
	switch inner := m[icmpSize:]; {
	case !s.v6 && s.protocol == protocolICMP && m[0] == icmpUnreachable && len(inner) >= ipv4Size+8:
		if inner[0] != 0x45 || inner[9] != packet.ProtocolTCP || !offload.Verify(0, m, s.rest) {
			return
		}
		addresses, header = inner[12:ipv4Size], inner[ipv4Size:]
		if m[1] == fragmentationNeeded {
			mtu = max(int(be.Uint16(m[6:])), leastMTU(false))
		}
	case s.v6 && s.protocol == packet.ProtocolICMPv6 && (m[0] == icmp6Unreachable || m[0] == icmp6TooBig) && len(inner) >= ipv6Size+8:
		if inner[6] != packet.ProtocolTCP || !s.intact(f) {
			return
		}
		addresses, header = inner[8:ipv6Size], inner[ipv6Size:]
		if m[0] == icmp6TooBig {
			mtu = max(int(be.Uint32(m[4:])), leastMTU(true))
		}
	default:
		return
	}
	k, half := key{ports: bits.RotateLeft32(be.Uint32(header), 16)}, len(addresses)/2
	k.setAddresses(append(append(make([]byte, 0, 32), addresses[half:]...), addresses[:half]...))
	if c := h.find(&k); c != nil {
		seq := be.Uint32(header[4:])
		c.do(func(time.Duration) { c.reported(seq, mtu) })
	}
}

// reported takes a report with the path's MTU, or with 0 for an unreachable peer. Only a sequence
// number that is in flight makes it credible.
func (c *Conn) reported(seq uint32, mtu int) {
	s := &c.snd
	switch at := offsetOf(seq, s.base, s.una); {
	case c.state == connecting && at == -1 && mtu == 0:
		c.end(ErrUnreachable)
	case c.state == established && at >= s.una && at < s.nxt && mtu != 0:
		before := s.mss
		s.setMSS(mssOf(mtu, c.key.v6), c.stamps.on)
		if s.mss >= before {
			s.mss = before
			return
		}
		s.flight.markAllLost()
		s.loss.undoable, s.loss.partials = false, 0
		s.loss.active = true
		s.loss.until = s.nxt
		s.loss.timedOut = true
		s.loss.probeAt = never
	}
}
