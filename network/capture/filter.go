package capture

import (
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"

	"ringo/network/ether"
	"ringo/network/packet"
)

// Filter reports whether a frame is recorded.
type Filter func(*Headers) bool

// maxFilterWords bounds the work for each frame, and the depth of the recursion.
const maxFilterWords = 200

var spaceOperators = strings.NewReplacer("(", " ( ", ")", " ) ", "&&", " and ", "||", " or ", "!", " not ")

// ParseFilter reads the common part of tcpdump's syntax. As there, "and" and "or" bind equally, from the left.
// An empty text gives nil.
func ParseFilter(text string) (Filter, error) {
	r := &filterReader{words: strings.Fields(spaceOperators.Replace(strings.ToLower(text)))}
	switch {
	case len(r.words) == 0:
		return nil, nil
	case len(r.words) > maxFilterWords:
		return nil, fmt.Errorf("found %d words, expected at most %d", len(r.words), maxFilterWords)
	}
	f := r.expression()
	if len(r.words) > 0 {
		r.expected(r.next(), `"and" or "or"`)
	}
	return f, r.err
}

// filterReader parses by recursive descent. After an error it has no more words, and its results are not used.
type filterReader struct {
	words []string
	err   error
}

func (r *filterReader) peek() string {
	if len(r.words) == 0 {
		return ""
	}
	return r.words[0]
}

func (r *filterReader) next() string {
	word := r.peek()
	r.words = r.words[min(1, len(r.words)):]
	return word
}

func (r *filterReader) expected(found, what string) {
	r.words = nil
	switch {
	case r.err != nil:
	case found == "":
		r.err = fmt.Errorf("the filter ends too early, expected %s", what)
	default:
		r.err = fmt.Errorf("found %q, expected %s", found, what)
	}
}

func both(a, b Filter) Filter   { return func(h *Headers) bool { return a(h) && b(h) } }
func either(a, b Filter) Filter { return func(h *Headers) bool { return a(h) || b(h) } }

func (r *filterReader) expression() Filter {
	f := r.term()
	for {
		switch r.peek() {
		case "and":
			r.next()
			f = both(f, r.term())
		case "or":
			r.next()
			f = either(f, r.term())
		default:
			return f
		}
	}
}

func isType(etherType uint16) Filter {
	return func(h *Headers) bool { return h.etherType == etherType }
}

func isProtocol(protocol uint8) Filter {
	return func(h *Headers) bool { return h.isIP && h.protocol == protocol }
}

// protocolFilter returns the filter for the name of a protocol, or nil.
func protocolFilter(name string) Filter {
	switch name {
	case "arp":
		return isType(packet.TypeARP)
	case "ip":
		return isType(packet.TypeIPv4)
	case "ip6":
		return isType(packet.TypeIPv6)
	case "icmp":
		return isProtocol(protocolICMP)
	case "icmp6":
		return isProtocol(packet.ProtocolICMPv6)
	case "tcp":
		return isProtocol(packet.ProtocolTCP)
	case "udp":
		return isProtocol(packet.ProtocolUDP)
	}
	return nil
}

func (r *filterReader) term() Filter {
	if protocol := protocolFilter(r.peek()); protocol != nil {
		r.next()
		switch r.peek() {
		case "src", "dst", "host", "net", "port", "portrange":
			return both(protocol, r.endpoint())
		}
		return protocol
	}
	switch r.peek() {
	case "not":
		r.next()
		f := r.term()
		return func(h *Headers) bool { return !f(h) }
	case "(":
		r.next()
		f := r.expression()
		if word := r.next(); word != ")" {
			r.expected(word, ")")
		}
		return f
	case "vlan":
		return r.vlan()
	case "ether":
		return r.mac()
	case "proto":
		r.next()
		return isProtocol(uint8(r.number(r.next(), 0xFF)))
	}
	return r.endpoint()
}

func (r *filterReader) number(word string, most uint64) uint64 {
	n, err := strconv.ParseUint(word, 10, 64)
	if err != nil || n > most {
		r.expected(word, fmt.Sprint("a number up to ", most))
	}
	return n
}

func (r *filterReader) vlan() Filter {
	r.next()
	if word := r.peek(); word == "" || word[0] < '0' || word[0] > '9' {
		return func(h *Headers) bool { return h.tagged }
	}
	id := uint16(r.number(r.next(), 0x0FFF))
	return func(h *Headers) bool { return h.tagged && h.vlan == id }
}

// ends says which of a pair's source and destination count.
type ends struct{ source, destination bool }

func (r *filterReader) ends() ends {
	e := ends{source: r.peek() != "dst", destination: r.peek() != "src"}
	if e.source != e.destination {
		r.next()
	}
	return e
}

func (e ends) match(source, destination bool) bool {
	return e.source && source || e.destination && destination
}

func (r *filterReader) mac() Filter {
	r.next()
	e := r.ends()
	if r.peek() == "host" {
		r.next()
	}
	word := r.next()
	parsed, err := net.ParseMAC(word)
	if err != nil || len(parsed) != len(ether.MAC{}) {
		r.expected(word, "a MAC address")
		return nil
	}
	mac := ether.MAC(parsed)
	return func(h *Headers) bool { return e.match(h.macs[0] == mac, h.macs[1] == mac) }
}

func (r *filterReader) endpoint() Filter {
	e := r.ends()
	switch word := r.next(); {
	case word == "host", word == "net":
		return r.addresses(e, r.next())
	case word == "port", word == "portrange":
		return r.ports(e, r.next())
	case e.source != e.destination:
		return r.addresses(e, word)
	default:
		r.expected(word, "one of host, net, port, portrange, src, dst, ether, vlan, proto, arp, ip, ip6, icmp, icmp6, tcp, udp and not")
		return nil
	}
}

func (r *filterReader) addresses(e ends, word string) Filter {
	prefix, err := netip.ParsePrefix(word)
	if a, bad := netip.ParseAddr(word); bad == nil {
		prefix, err = a.Prefix(a.BitLen())
	}
	if err != nil {
		r.expected(word, "an IP address, or a subnet such as 10.0.0.0/8")
	}
	return func(h *Headers) bool {
		return e.match(prefix.Contains(h.addresses[0]), prefix.Contains(h.addresses[1]))
	}
}

func (r *filterReader) ports(e ends, word string) Filter {
	from, to, isRange := strings.Cut(word, "-")
	if !isRange {
		to = from
	}
	a, b := uint16(r.number(from, 0xFFFF)), uint16(r.number(to, 0xFFFF))
	within := func(port uint16) bool { return min(a, b) <= port && port <= max(a, b) }
	return func(h *Headers) bool { return h.hasPorts && e.match(within(h.ports[0]), within(h.ports[1])) }
}
