package lldp

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"time"
	"unicode"

	"ringo/network/ether"
)

// EtherType identifies LLDP frames.
const EtherType = 0x88CC

// nearest is the address of who is at the other end of the cable, whatever it is.
var nearest = ether.MAC{0x01, 0x80, 0xC2, 0, 0, 0x0E}

// Kinds of the pieces that a frame consists of.
const (
	tlvEnd         = 0
	tlvChassis     = 1
	tlvPort        = 2
	tlvTTL         = 3
	tlvPortText    = 4
	tlvName        = 5
	tlvDescription = 6
	tlvAbilities   = 7
	tlvAddress     = 8
	tlvOwn         = 127 // an organization's own
)

// What an identifier is, for a chassis and for a port.
const (
	chassisMAC     = 4
	chassisAddress = 5
	portMAC        = 3
	portAddress    = 4
	portInterface  = 5
)

const (
	maxText = 255
	bridge  = 1 << 2 // the ability to forward frames

	familyIPv4 = 1
	familyIPv6 = 2
)

// portVLAN begins the piece with the VLAN of frames without a tag: IEEE 802.1's number
// and its kind 1.
var portVLAN = [4]byte{0x00, 0x80, 0xC2, 1}

var be = binary.BigEndian

// Self is what a node says of itself at one of its cards.
type Self struct {
	Chassis     ether.MAC // the same at all cards
	Port        string    // the card's name
	PortText    string
	Name        string // the node's name
	Description string
	Addresses   []netip.Addr // at which the node is managed
}

// frame makes what is sent. It holds for ttl; 0 takes back what was said.
func (s *Self) frame(from ether.MAC, ttl time.Duration) []byte {
	b := append(append(append(make([]byte, 0, 256), nearest[:]...), from[:]...), EtherType>>8, EtherType&0xFF)
	b = piece(b, tlvChassis, append([]byte{chassisMAC}, s.Chassis[:]...))
	b = piece(b, tlvPort, append([]byte{portInterface}, s.Port...))
	b = piece(b, tlvTTL, be.AppendUint16(nil, uint16(ttl/time.Second)))
	if ttl > 0 {
		b = piece(b, tlvPortText, []byte(s.PortText))
		b = piece(b, tlvName, []byte(s.Name))
		b = piece(b, tlvDescription, []byte(s.Description))
		b = piece(b, tlvAbilities, []byte{0, bridge, 0, bridge})
		for _, a := range s.Addresses {
			family := byte(familyIPv4)
			if a.Is6() {
				family = familyIPv6
			}
			data := a.AsSlice()
			data = append([]byte{byte(1 + len(data)), family}, data...)
			b = piece(b, tlvAddress, append(data, 1, 0, 0, 0, 0, 0)) // interface unknown, no object
		}
	}
	b = piece(b, tlvEnd, nil)
	return append(b, make([]byte, max(0, 60-len(b)))...) // the smallest frame
}

// piece appends one piece: 7 bits say what it is, 9 how long, and the data follow.
func piece(b []byte, kind uint16, data []byte) []byte {
	data = data[:min(len(data), maxText)]
	return append(be.AppendUint16(b, kind<<9|uint16(len(data))), data...)
}

// Neighbour is what the other end of a cable says of itself.
type Neighbour struct {
	Chassis     string // a MAC, an address or a name
	Port        string // the same
	PortText    string
	Name        string
	Description string
	Addresses   []netip.Addr // at which it is managed
	VLAN        uint16       // of frames without a tag; 0 if it does not say

	ttl time.Duration
}

// errFrame: the frame breaks the rules and is dropped whole, as the standard wants.
var errFrame = errors.New("not an LLDP frame")

// parse reads a frame.
func parse(frame []byte) (n Neighbour, err error) {
	if len(frame) < 14 || ether.MAC(frame[:6]) != nearest || be.Uint16(frame[12:]) != EtherType {
		return n, errFrame
	}
	seen := map[uint16]bool{}
	for b, i := frame[14:], uint16(1); ; i++ {
		if len(b) < 2 {
			return n, fmt.Errorf("%w: it does not end", errFrame)
		}
		head := be.Uint16(b)
		kind, size := head>>9, int(head&0x1FF)
		if len(b) < 2+size {
			return n, fmt.Errorf("%w: a piece is longer than the frame", errFrame)
		}
		data := b[2 : 2+size]
		b = b[2+size:]
		if i <= tlvTTL && kind != i {
			return n, fmt.Errorf("%w: piece %d is of kind %d", errFrame, i, kind)
		}
		if kind == tlvEnd {
			return n, nil
		}
		if seen[kind] && kind < tlvAddress {
			return n, fmt.Errorf("%w: two pieces of kind %d", errFrame, kind)
		}
		seen[kind] = true
		if err := n.take(kind, data); err != nil {
			return n, err
		}
	}
}

// take reads one piece.
func (n *Neighbour) take(kind uint16, data []byte) error {
	switch kind {
	case tlvChassis, tlvPort:
		if len(data) < 2 {
			return fmt.Errorf("%w: an empty identifier", errFrame)
		}
		if kind == tlvChassis {
			n.Chassis = identifier(data[1:], data[0] == chassisMAC, data[0] == chassisAddress)
		} else {
			n.Port = identifier(data[1:], data[0] == portMAC, data[0] == portAddress)
		}
	case tlvTTL:
		if len(data) < 2 {
			return fmt.Errorf("%w: it does not say how long it holds", errFrame)
		}
		n.ttl = time.Duration(be.Uint16(data)) * time.Second
	case tlvPortText:
		n.PortText = text(data)
	case tlvName:
		n.Name = text(data)
	case tlvDescription:
		n.Description = text(data)
	case tlvAddress:
		if len(data) > 0 && len(data) > int(data[0]) && len(n.Addresses) < 8 {
			if a, ok := address(data[1 : 1+data[0]]); ok {
				n.Addresses = append(n.Addresses, a)
			}
		}
	case tlvOwn:
		if len(data) == 6 && [4]byte(data) == portVLAN {
			n.VLAN = be.Uint16(data[4:]) & 0xFFF
		}
	}
	return nil
}

// identifier writes what a chassis or port is called.
func identifier(data []byte, isMAC, isAddress bool) string {
	if isMAC && len(data) == 6 {
		return ether.MAC(data).String()
	}
	if a, ok := address(data); ok && isAddress {
		return a.String()
	}
	if t := text(data); !strings.Contains(t, "?") && t != "" {
		return t
	}
	return hex.EncodeToString(data)
}

// address reads an address behind the number of its family.
func address(data []byte) (a netip.Addr, ok bool) {
	if len(data) == 5 && data[0] == familyIPv4 || len(data) == 17 && data[0] == familyIPv6 {
		return netip.AddrFromSlice(data[1:])
	}
	return a, false
}

// text is what a stranger wrote, with a question mark for all that a terminal could take
// for a command. Some write a zero behind it.
func text(data []byte) string {
	t := strings.ToValidUTF8(strings.TrimRight(string(data), "\x00 \r\n"), "?")
	return strings.Map(func(r rune) rune {
		switch {
		case r == '\r':
			return -1
		case r == '\n' || r == '\t':
			return ' '
		case !unicode.IsPrint(r):
			return '?'
		}
		return r
	}, t)
}
