package dns

import (
	"net/netip"
	"slices"
	"strings"
)

// Hosts knows the VMs of a network.
type Hosts interface {
	// Lookup returns the address of a VM, whose name is in lower case. A known VM may have no address.
	Lookup(vm string) (a netip.Addr, known bool)
	// VMAt returns the VM that has an address, or "".
	VMAt(a netip.Addr) (vm string)
}

// local answers a query for a VM's name or address. It returns nil for any other query.
func (s *Server) local(q *query) []byte {
	name := strings.Join(q.labels, ".")
	domains := *s.domains.Load()
	vm, inDomain := name, false
	for i := 0; i < len(domains) && !inDomain; i++ {
		vm, inDomain = strings.CutSuffix(name, "."+domains[i])
	}
	if inDomain || len(q.labels) == 1 && (q.kind == typeA || q.kind == typeAAAA) {
		if a, known := s.Hosts.Lookup(vm); known {
			return q.record(typeA, a.AsSlice())
		}
	}
	a, isReverse := reverseOf(q.labels)
	switch isReverse = isReverse && s.Subnet.Contains(a); {
	case slices.Contains(domains, name):
		return q.record(typeA, nil)
	case isReverse && s.Hosts.VMAt(a) != "":
		return q.record(typePTR, encodeName(s.Hosts.VMAt(a)+"."+domains[0]))
	case isReverse, inDomain:
		return q.answer(nameError, flagAuthoritative)
	}
	return nil
}

// reverseOf reads a name in in-addr.arpa.
func reverseOf(labels []string) (netip.Addr, bool) {
	if len(labels) != 6 || labels[4] != "in-addr" || labels[5] != "arpa" {
		return netip.Addr{}, false
	}
	octets := slices.Clone(labels[:4])
	slices.Reverse(octets)
	a, err := netip.ParseAddr(strings.Join(octets, "."))
	return a, err == nil
}

// encodeName returns a name in wire format, or nil if it has an empty label.
func encodeName(name string) (b []byte) {
	for label := range strings.SplitSeq(name, ".") {
		if label == "" {
			return nil
		}
		b = append(append(b, byte(len(label))), label...)
	}
	return append(b, 0)
}
