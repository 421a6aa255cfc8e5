package network

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net"
	"slices"

	"ringo/api/bundle"
	"ringo/config/settings"
	"ringo/network/ether"
)

// randomMAC is a locally administered unicast address.
func randomMAC() (m ether.MAC) {
	_, _ = rand.Read(m[:]) // it never fails
	m[0] = m[0]&^1 | 2
	return m
}

// AssignMACs writes an address into the NICs of a changed ringo.yaml that have none: the one
// that the NIC has had, or a random one. It leaves alone a NIC that keeps the address made of
// its VM's name. next is the parsed t, and the result says whether t was changed.
func AssignMACs(t *settings.Tree, last, next []bundle.VM) (changed bool) {
	taken := map[string]bool{}
	for _, v := range next {
		for _, c := range v.NICs {
			taken[c.MAC] = true
		}
	}
	before := map[string]*bundle.VM{}
	for i := range last {
		before[last[i].Name] = &last[i]
	}
	for i := range next {
		v := &next[i]
		for i, mac := range inheritedMACs(before[v.Name], v, taken) {
			if v.NICs[i].MAC != "" || mac == macText(v, i) {
				continue
			}
			if mac == "" {
				mac = randomMAC().String()
			}
			t.SetIn("vms", v.Name, "nics", i, "mac", mac)
			changed = true
		}
	}
	return changed
}

// SharesMAC reports whether another VM of all has an address that some versions of one VM have. If none has,
// AssignMACs needs only that VM.
func SharesMAC(all, versions []bundle.VM) bool {
	var macs []string
	stated := false
	for i := range versions {
		for n, c := range versions[i].NICs {
			macs, stated = append(macs, macText(&versions[i], n)), stated || c.MAC != ""
		}
	}
	if len(versions) == 1 && !stated { // a new VM, which gets random ones
		return false
	}
	for i := 0; i < len(all) && len(macs) > 0; i++ {
		v := &all[i]
		for n := range v.NICs {
			mac := v.NICs[n].MAC
			if mac == "" && stated {
				mac = macText(v, n)
			}
			if slices.Contains(macs, mac) && v.Name != versions[0].Name {
				return true
			}
		}
	}
	return false
}

// inheritedMACs returns an address for each NIC of next that has none: the address of the NIC in last from which it
// descends. That is the NIC that has not changed, or else the next one on the same VLAN or network, or else the one at
// the same position. last is nil for a new VM.
func inheritedMACs(last, next *bundle.VM, taken map[string]bool) []string {
	macs := make([]string, len(next.NICs))
	if last == nil {
		return macs
	}
	// An address that is made of the VM's name stays although a copy of the VM states it.
	lost := func(was int) bool {
		mac := macText(last, was)
		return last.NICs[was].MAC != "" && taken[mac] || slices.ContainsFunc(next.NICs, func(c bundle.NIC) bool { return c.MAC == mac })
	}
	network := func(was, is int) bool { return last.NICs[was].Network == next.NICs[is].Network }
	vlan := func(was, is int) bool { return network(was, is) && last.NICs[was].VLAN == next.NICs[is].VLAN }
	for _, same := range []func(was, is int) bool{
		func(was, is int) bool { return len(last.NICs) == len(next.NICs) && was == is && vlan(was, is) },
		vlan,
		network,
		func(was, is int) bool { return was == is },
	} {
		for is := range macs {
			for was := 0; was < len(last.NICs) && macs[is] == "" && next.NICs[is].MAC == ""; was++ {
				if mac := macText(last, was); same(was, is) && !lost(was) && !slices.Contains(macs, mac) {
					macs[is] = mac
				}
			}
		}
	}
	return macs
}

func macText(v *bundle.VM, i int) string {
	mac, _ := MACOf(v, i) // the definition was checked
	return mac.String()
}

// MACOf is the address of NIC i of a VM: the one in its definition, else one that is derived from
// the VM's name.
func MACOf(v *bundle.VM, i int) (m ether.MAC, err error) {
	if s := v.NICs[i].MAC; s != "" {
		return parseMAC(s)
	}
	return derivedMAC(fmt.Sprintf("ringo network card %d of %s", nicNumber(v, i), v.Name)), nil
}

func parseMAC(s string) (m ether.MAC, err error) {
	a, err := net.ParseMAC(s)
	copy(m[:], a)
	return m, err
}

// derivedMAC is a locally administered address, always the same for the same text.
func derivedMAC(text string) (m ether.MAC) {
	sum := sha256.Sum256([]byte(text))
	copy(m[:], sum[:])
	m[0] = m[0]&^1 | 2
	return m
}
