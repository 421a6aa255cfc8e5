package e1000e

import (
	"ringo/devices/nicio"
	"ringo/network/offload"
	"ringo/network/packet"
)

// checkIP and checkTransport are bits of RXCSUM.
const checkIP, checkTransport = 1 << 8, 1 << 9

// parser adds the checksums of the 82574.
type parser struct{ nicio.Parser }

// verify returns the status bits for the checksums of a received frame (section 7.1.10 "Receive
// Packet Checksum Off Loading").
func (p *parser) verify(frame []byte, control uint32) (status uint32) {
	t, ok := p.OpenIP(frame)
	if !ok {
		return 0
	}
	ip := frame[p.Network:]
	end, addresses := p.Network+int(be.Uint16(ip[2:])), ip[12:packet.IPv4Size]
	if p.Type == packet.TypeIPv6 {
		if t.At != p.Network+packet.IPv6Size {
			return 0 // an extension header may hold the addresses that count
		}
		end, addresses = t.At+int(be.Uint16(ip[4:])), ip[8:packet.IPv6Size]
	} else if control&checkIP != 0 {
		status = rxIPChecked
		if offload.Sum(0, frame[p.Network:t.At]) != 0xFFFF {
			status |= rxIPError
		}
	}
	size := end - t.At
	switch {
	case control&checkTransport == 0 || t.Fragment || end > len(frame):
		return status
	case t.Protocol == packet.ProtocolTCP && size >= packet.TCPSize:
		status |= rxTransportChecked
	case t.Protocol == packet.ProtocolUDP && size >= packet.UDPSize && be.Uint16(frame[t.At+nicio.UDPChecksumAt:]) != 0:
		status |= rxTransportChecked | rxUDPChecked
	default:
		return status
	}
	if offload.Sum(uint16(size), addresses, []byte{0, t.Protocol}, frame[t.At:end]) != 0xFFFF {
		status |= rxTransportError
	}
	return status
}

// checksumContext has the offsets of the checksums that a frame has.
func (p *parser) checksumContext(frame []byte) (c offloadContext) {
	t, ok := p.OpenIP(frame)
	if !ok {
		return c
	}
	if p.Type == packet.TypeIPv4 {
		c.ip = uint32(p.Network | (p.Network+nicio.IPChecksumAt)<<8 | (t.At-1)<<16)
	}
	switch {
	case t.Fragment:
	case t.Protocol == packet.ProtocolTCP:
		c.transport = uint32(t.At | (t.At+nicio.TCPChecksumAt)<<8)
	case t.Protocol == packet.ProtocolUDP:
		c.transport = uint32(t.At | (t.At+nicio.UDPChecksumAt)<<8)
	}
	return c
}
