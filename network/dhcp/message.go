package dhcp

import (
	"encoding/binary"
	"errors"
	"net/netip"
	"time"

	"ringo/network/ether"
)

// kind is the message type.
type kind byte

const (
	discover kind = 1 + iota
	offer
	request
	decline
	ack
	nak
)

// Options.
const (
	optPad           = 0
	optMask          = 1
	optRouters       = 3
	optDNS           = 6
	optHostName      = 12
	optNTP           = 42
	optAddress       = 50 // that the client asks for
	optLeaseTime     = 51
	optOverload      = 52 // more options are in the fields file (1) and sname (2)
	optKind          = 53
	optServer        = 54
	optWanted        = 55
	optMaxSize       = 57
	optRenewalTime   = 58
	optRebindingTime = 59
	optRoutes        = 121 // classless static routes
	optEnd           = 255
)

// Places in a message.
const (
	atTransaction = 4
	atSeconds     = 8
	atClient      = 12 // the address that the client has
	atYours       = 16 // the one that it gets
	atHardware    = 28
	atName        = 44 // sname
	atFile        = 108
	atCookie      = 236
	atOptions     = 240
	minMessage    = 300 // older relays drop shorter ones
)

const (
	bootRequest, bootReply = 1, 2
	ethernet               = 1
	cookie                 = 0x63825363
)

var errMessage = errors.New("not a DHCP answer")

// message is an answer of a server.
type message struct {
	kind        kind
	transaction uint32
	yours       netip.Addr
	options     map[byte][]byte
	from        ether.MAC // who has sent the frame: the server or a relay
}

// read takes an answer apart. It is for this client only if hardware is.
func read(b []byte, hardware ether.MAC) (*message, error) {
	if len(b) < atOptions || b[0] != bootReply || ether.MAC(b[atHardware:atHardware+6]) != hardware {
		return nil, errMessage
	}
	return readMessage(b)
}

// readMessage parses a message of a client or a server. b has at least atOptions bytes.
func readMessage(b []byte) (*message, error) {
	if binary.BigEndian.Uint32(b[atCookie:]) != cookie {
		return nil, errMessage
	}
	m := &message{
		transaction: binary.BigEndian.Uint32(b[atTransaction:]),
		yours:       netip.AddrFrom4([4]byte(b[atYours:])),
		options:     map[byte][]byte{},
	}
	ok := m.readOptions(b[atOptions:])
	if v := m.options[optOverload]; len(v) == 1 {
		if v[0]&1 != 0 {
			ok = ok && m.readOptions(b[atFile:atCookie])
		}
		if v[0]&2 != 0 {
			ok = ok && m.readOptions(b[atName:atFile])
		}
	}
	if !ok {
		return nil, errMessage
	}
	if v := m.options[optKind]; len(v) == 1 {
		m.kind = kind(v[0])
	}
	return m, nil
}

// readOptions adds the options of one field, and says whether they are well-formed.
func (m *message) readOptions(o []byte) bool {
	for len(o) > 0 && o[0] != optEnd {
		if o[0] == optPad {
			o = o[1:]
			continue
		}
		if len(o) < 2 || 2+int(o[1]) > len(o) {
			return false
		}
		end := 2 + int(o[1])
		m.options[o[0]] = append(m.options[o[0]], o[2:end]...)
		o = o[end:]
	}
	return true
}

// routes reads the classless static routes. A malformed option gives none.
func (m *message) routes() []Route {
	var list []Route
	for v := m.options[optRoutes]; len(v) > 0; {
		bits := int(v[0])
		n := (bits + 7) / 8
		if bits > 32 || len(v) < 1+n+4 {
			return nil
		}
		var to [4]byte
		copy(to[:], v[1:1+n])
		r := Route{To: netip.PrefixFrom(netip.AddrFrom4(to), bits).Masked()}
		switch via := netip.AddrFrom4([4]byte(v[1+n:])); {
		case usable(via):
			r.Via = via
			list = append(list, r)
		case via.IsUnspecified():
			list = append(list, r)
		}
		v = v[1+n+4:]
	}
	return list
}

// addresses reads a list of them; what is none of one machine is left out.
func (m *message) addresses(option byte) []netip.Addr {
	var list []netip.Addr
	for v := m.options[option]; len(v) >= 4; v = v[4:] {
		if a := netip.AddrFrom4([4]byte(v)); usable(a) {
			list = append(list, a)
		}
	}
	return list
}

// usable reports whether an address can be assigned to a single machine.
func usable(a netip.Addr) bool {
	return a.Is4() && !a.IsUnspecified() && !a.IsMulticast() && !a.IsLoopback() && a != netip.AddrFrom4([4]byte{255, 255, 255, 255})
}

// seconds reads a time; 0 if it is not there.
func (m *message) seconds(option byte) time.Duration {
	if v := m.options[option]; len(v) == 4 {
		return time.Duration(binary.BigEndian.Uint32(v)) * time.Second
	}
	return 0
}

// bits is the length of the network's prefix.
func (m *message) bits() (int, bool) {
	v := m.options[optMask]
	if len(v) != 4 {
		return 0, false
	}
	mask := binary.BigEndian.Uint32(v)
	n := 0
	for mask&0x80000000 != 0 {
		mask <<= 1
		n++
	}
	return n, mask == 0 && n > 0
}

// query is a message to the servers.
type query struct {
	kind        kind
	transaction uint32
	seconds     uint16     // since the client began to ask
	client      netip.Addr // the address that it has; none before
	address     netip.Addr // the one that it asks for, or refuses
	server      netip.Addr // the one that is meant
	name        string
}

// write makes the message.
func (q *query) write(hardware ether.MAC) []byte {
	b := make([]byte, atOptions, minMessage)
	b[0], b[1], b[2] = bootRequest, ethernet, byte(len(hardware))
	binary.BigEndian.PutUint32(b[atTransaction:], q.transaction)
	binary.BigEndian.PutUint16(b[atSeconds:], q.seconds)
	if q.client.IsValid() {
		copy(b[atClient:], q.client.AsSlice())
	}
	copy(b[atHardware:], hardware[:])
	binary.BigEndian.PutUint32(b[atCookie:], cookie)
	b = append(b, optKind, 1, byte(q.kind))
	if q.address.IsValid() {
		b = append(append(b, optAddress, 4), q.address.AsSlice()...)
	}
	if q.server.IsValid() {
		b = append(append(b, optServer, 4), q.server.AsSlice()...)
	}
	if q.kind == discover || q.kind == request {
		b = append(b, optMaxSize, 2, 1500>>8, 1500&0xFF)
		b = append(b, optWanted, 8, optMask, optRoutes, optRouters, optDNS, optNTP, optLeaseTime, optRenewalTime, optRebindingTime)
		if n := min(len(q.name), 63); n > 0 {
			b = append(append(b, optHostName, byte(n)), q.name[:n]...)
		}
	}
	b = append(b, optEnd)
	return append(b, make([]byte, max(minMessage-len(b), 0))...)
}
