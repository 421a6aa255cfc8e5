package dhcp

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"strings"
	"time"

	"ringo/network/ether"
)

// Message types, options and fields that only a server uses.
const (
	inform kind = 8

	optDomain   = 15
	optMTU      = 26
	optClientID = 61
	optSearch   = 119

	atFlags       = 10
	atRelay       = 24
	flagBroadcast = 0x80
)

// Purpose is what a client wants of a server.
type Purpose int

// The purposes. DHCPRELEASE has none, since the server keeps a lease anyway.
const (
	Discovering Purpose = 1 + iota // it looks for an address
	Requesting                     // it takes or renews Address
	Declining                      // it has found Address in use
	Informing                      // it has an address, and asks for the rest
)

var purposes = map[kind]Purpose{discover: Discovering, request: Requesting, decline: Declining, inform: Informing}

// Request is a message of a client.
type Request struct {
	Purpose Purpose
	Address netip.Addr
	Server  netip.Addr // the server that the client addresses; the zero value means any

	header   []byte // up to the end of the hardware address
	clientID []byte
}

// ReadRequest parses a client's frame, whose IPv4 header has no options. It refuses a relayed message, and a message
// for another MAC address than the sender's.
func ReadRequest(frame []byte) (*Request, bool) {
	b, from, ok := unwrap(frame)
	if !ok || len(b) < atOptions || b[0] != bootRequest || b[1] != ethernet || int(b[2]) != len(from) ||
		ether.MAC(b[atHardware:]) != from || binary.BigEndian.Uint32(b[atRelay:]) != 0 {
		return nil, false
	}
	m, err := readMessage(b)
	if err != nil || purposes[m.kind] == 0 {
		return nil, false
	}
	q := &Request{Purpose: purposes[m.kind], Address: netip.AddrFrom4([4]byte(b[atClient:])), header: b[:atHardware+len(from)]}
	if list := m.addresses(optAddress); len(list) > 0 {
		q.Address = list[0]
	}
	if list := m.addresses(optServer); len(list) > 0 {
		q.Server = list[0]
	}
	if id := m.options[optClientID]; len(id) <= 0xFF {
		q.clientID = id
	}
	return q, true
}

// Server makes the answers of a server that is also its clients' router and name server.
type Server struct {
	MAC       ether.MAC
	Address   netip.Prefix
	Domain    string // a valid name
	MTU       int
	LeaseTime time.Duration
}

// Grant returns the frame with an offer or an acknowledgement. For Informing, address is the zero value. The client is
// told host as its name, if that is a valid host name.
func (s *Server) Grant(q *Request, address netip.Addr, host string) []byte {
	k := ack
	if q.Purpose == Discovering {
		k = offer
	}
	b, own := s.begin(q, k), s.Address.Addr().AsSlice()
	to := netip.AddrFrom4([4]byte(q.header[atClient:]))
	if k == ack {
		copy(b[atClient:], to.AsSlice())
	}
	if address.IsValid() {
		copy(b[atYours:], address.AsSlice())
		b = appendOption(b, optLeaseTime, binary.BigEndian.AppendUint32(nil, uint32(s.LeaseTime/time.Second)))
	}
	b = appendOption(b, optMask, binary.BigEndian.AppendUint32(nil, ^uint32(0)<<(32-s.Address.Bits())))
	b = appendOption(appendOption(b, optRouters, own), optDNS, own)
	b = appendOption(b, optMTU, binary.BigEndian.AppendUint16(nil, uint16(s.MTU)))
	if s.Domain != "" {
		var labels []byte
		for label := range strings.SplitSeq(s.Domain, ".") {
			labels = append(append(labels, byte(len(label))), label...)
		}
		b = appendOption(appendOption(b, optDomain, []byte(s.Domain)), optSearch, append(labels, 0))
	}
	if isHostName(host) {
		b = appendOption(b, optHostName, []byte(host))
	}
	if to.IsUnspecified() && q.header[atFlags]&flagBroadcast == 0 {
		to = address
	}
	return s.finish(b, to)
}

// Refuse returns the frame with a NAK.
func (s *Server) Refuse(q *Request) []byte { return s.finish(s.begin(q, nak), netip.Addr{}) }

func (s *Server) begin(q *Request, k kind) []byte {
	b := make([]byte, atOptions, 2*minMessage)
	b[0] = bootReply
	b[1] = ethernet
	b[2] = q.header[2]
	b[atFlags] = q.header[atFlags] & flagBroadcast
	copy(b[atTransaction:atSeconds], q.header[atTransaction:])
	copy(b[atHardware:], q.header[atHardware:])
	binary.BigEndian.PutUint32(b[atCookie:], cookie)
	b = appendOption(append(b, optKind, 1, byte(k)), optServer, s.Address.Addr().AsSlice())
	return appendOption(b, optClientID, q.clientID)
}

// finish broadcasts the message unless to is the address of a machine.
func (s *Server) finish(b []byte, to netip.Addr) []byte {
	b = append(b, optEnd)
	b = append(b, make([]byte, max(minMessage-len(b), 0))...)
	mac := ether.MAC(b[atHardware:])
	if !usable(to) {
		mac, to = ether.Broadcast, everybody
	}
	frame := wrap(b, s.MAC, mac, s.Address.Addr(), to)
	binary.BigEndian.PutUint32(frame[ethernetSize+ipSize:], serverPort<<16|clientPort)
	return frame
}

// appendOption appends an option, unless its value is empty.
func appendOption(b []byte, option byte, value []byte) []byte {
	if len(value) == 0 {
		return b
	}
	return append(append(b, option, byte(len(value))), value...)
}

func isHostName(s string) bool {
	return len(s) <= 63 && strings.Trim(s, "-") == s && !slices.ContainsFunc([]byte(strings.ToLower(s)), func(c byte) bool {
		return c != '-' && (c < '0' || c > '9') && (c < 'a' || c > 'z')
	})
}
