package bundle

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// NICAddress is an address that cloud-init gives a NIC other than the first.
type NICAddress struct {
	NIC     int
	Address netip.Prefix // the zero value means DHCP
}

// String returns the address in the syntax of ringo.yaml.
func (a NICAddress) String() string {
	if !a.Address.IsValid() {
		return fmt.Sprintf("%d=dhcp", a.NIC)
	}
	return fmt.Sprintf("%d=%v", a.NIC, a.Address)
}

func (f field) nicAddresses() (all []NICAddress) {
	const what = "a NIC's number from 1 on and its address, such as 1=10.0.0.7/24 or 2=dhcp; the key address is for NIC 0"
	for _, e := range f.words(MaxNICs * maxAddresses) {
		s, ok := e.scalar(what)
		number, address, _ := strings.Cut(s, "=")
		nic, _ := strconv.Atoi(number)
		p, err := netip.ParsePrefix(address)
		if nic >= 1 && (err == nil || strings.EqualFold(address, "dhcp")) {
			all = append(all, NICAddress{nic, p})
		} else if ok {
			e.problem(ErrValue, "found %s, expected %s", quote(s), what)
		}
	}
	return all
}

func (c *CloudInit) checkNICAddresses(v *VM, complain func(string, error, string, ...any)) {
	for _, a := range c.NICAddresses {
		if a.NIC >= len(v.NICs) {
			complain("cloud-init", ErrValue, "found %v in nic-addresses, and the VM has no NIC %d; they are numbered from 0", a, a.NIC)
			continue
		}
		allowed := v.NICs[a.NIC].Addresses
		if a.Address.IsValid() && len(allowed) > 0 && !slices.ContainsFunc(allowed, func(p netip.Prefix) bool { return p.Contains(a.Address.Addr()) }) {
			complain("cloud-init", ErrValue, "found the address %v, which the addresses of nics[%d] do not allow", a.Address.Addr(), a.NIC)
		}
	}
}
