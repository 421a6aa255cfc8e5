package lacp

import (
	"encoding/binary"
	"strings"

	"ringo/network/ether"
)

// Flags are the state of a port in an LACPDU.
type Flags uint8

// The flags.
const (
	Activity Flags = 1 << iota
	ShortTimeout
	Aggregation
	Synchronization
	Collecting
	Distributing
	Defaulted
	Expired
)

// Has reports whether all of these flags are set.
func (f Flags) Has(all Flags) bool { return f&all == all }

func (f *Flags) set(which Flags, on bool) {
	*f &^= which
	if on {
		*f |= which
	}
}

// String lists the flags that are set.
func (f Flags) String() string {
	var set []string
	for i, name := range [...]string{"active", "fast", "aggregatable", "in-sync", "collecting", "distributing", "defaulted", "expired"} {
		if f.Has(1 << i) {
			set = append(set, name)
		}
	}
	return strings.Join(set, " ")
}

// Info describes one end of a link.
type Info struct {
	SystemPriority uint16
	System         ether.MAC
	Key            uint16
	PortPriority   uint16
	Port           uint16
	Flags          Flags
}

// matches reports whether two describe the same port, and agree in some flags.
func (i Info) matches(o Info, flags Flags) bool {
	i.Flags &= flags
	o.Flags &= flags
	return i == o
}

// The layout of LACPDUs and marker PDUs, from the beginning of the frame.
const (
	frameSize = 124
	atType    = 12
	atSubtype = 14
	atVersion = 15
	atActor   = 16
	atPartner = 36
	atCollect = 56
	atMarker  = 16

	typeSlow      = 0x8809
	subtypeLACP   = 1
	subtypeMarker = 2

	tlvActor, tlvPartner, infoLength           = 1, 2, 20
	tlvCollector, collectorLength              = 3, 16
	tlvMarker, tlvMarkerResponse, markerLength = 1, 2, 16
)

// slowProtocols is the destination of all PDUs.
var slowProtocols = ether.MAC{0x01, 0x80, 0xC2, 0, 0, 0x02}

// pdu is an LACPDU or a marker PDU, without what later versions append.
type pdu [frameSize]byte

// read copies a frame, and reports whether it is an LACPDU or a marker that asks for a response.
// The standard forbids checking an LACPDU's version, TLV types and reserved bytes.
func (p *pdu) read(f *ether.Frame) bool {
	n := 0
	for _, piece := range f.Pieces {
		n += copy(p[n:], piece)
	}
	if n < frameSize || ether.MAC(p[:]) != slowProtocols || binary.BigEndian.Uint16(p[atType:]) != typeSlow {
		return false
	}
	if p.isMarker() {
		return p[atMarker] == tlvMarker && p[atMarker+1] == markerLength
	}
	return p[atSubtype] == subtypeLACP && p[atActor+1] == infoLength && p[atPartner+1] == infoLength
}

func (p *pdu) isMarker() bool { return p[atSubtype] == subtypeMarker }

// Sender tells who has sent a frame, if it is an LACPDU.
func Sender(f *ether.Frame) (actor Info, ok bool) {
	var p pdu
	if !p.read(f) || p.isMarker() {
		return Info{}, false
	}
	return p.info(atActor), true
}

func (p *pdu) info(at int) Info {
	b, be := p[at+2:], binary.BigEndian
	return Info{
		SystemPriority: be.Uint16(b), System: ether.MAC(b[2:]), Key: be.Uint16(b[8:]),
		PortPriority: be.Uint16(b[10:]), Port: be.Uint16(b[12:]), Flags: Flags(b[14]),
	}
}

func (p *pdu) putInfo(at int, tlv byte, i Info) {
	p[at], p[at+1] = tlv, infoLength
	b, be := p[at+2:], binary.BigEndian
	be.PutUint16(b, i.SystemPriority)
	copy(b[2:], i.System[:])
	be.PutUint16(b[8:], i.Key)
	be.PutUint16(b[10:], i.PortPriority)
	be.PutUint16(b[12:], i.Port)
	b[14] = byte(i.Flags)
}

func newPDU(from ether.MAC, subtype byte) *pdu {
	p := new(pdu)
	copy(p[:], slowProtocols[:])
	copy(p[len(slowProtocols):], from[:])
	binary.BigEndian.PutUint16(p[atType:], typeSlow)
	p[atSubtype], p[atVersion] = subtype, 1
	return p
}

// newLACPDU has a CollectorMaxDelay of 0: received frames are not queued.
func newLACPDU(from ether.MAC, actor, partner Info) *pdu {
	p := newPDU(from, subtypeLACP)
	p.putInfo(atActor, tlvActor, actor)
	p.putInfo(atPartner, tlvPartner, partner)
	p[atCollect], p[atCollect+1] = tlvCollector, collectorLength
	return p
}

// newMarkerResponse returns the requester's port, system and transaction ID.
func newMarkerResponse(from ether.MAC, marker *pdu) *pdu {
	p := newPDU(from, subtypeMarker)
	copy(p[atMarker:], marker[atMarker:atMarker+markerLength-2])
	p[atMarker] = tlvMarkerResponse
	return p
}
