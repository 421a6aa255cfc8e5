package node

import (
	"crypto/rand"
	"slices"

	"ringo/api/bundle"
	"ringo/api/settings"
	"ringo/network/ether"
)

// randomMAC is a locally administered unicast address.
func randomMAC() (m ether.MAC) {
	_, _ = rand.Read(m[:]) // it never fails
	m[0] = m[0]&^1 | 2
	return m
}

// assignMACs writes an address into the NICs of a changed ringo.yaml that have none: the one
// that the NIC has had, or a random one. It leaves alone a NIC that keeps the address made of
// its VM's name. next is the parsed t, and the result says whether t was changed.
func assignMACs(t *settings.Tree, last, next []bundle.VM) (changed bool) {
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

// inheritedMACs gives, for each NIC without an address, that of the NIC which it was: the one
// that has not changed, else the next on the same VLAN or network, else the one at its position.
// last is nil for a new VM.
func inheritedMACs(last, next *bundle.VM, taken map[string]bool) []string {
	macs := make([]string, len(next.NICs))
	if last == nil {
		return macs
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
				if mac := macText(last, was); same(was, is) && !taken[mac] && !slices.Contains(macs, mac) {
					macs[is] = mac
				}
			}
		}
	}
	return macs
}

func macText(v *bundle.VM, i int) string {
	mac, _ := macOf(v, i) // the definition was checked
	return mac.String()
}

// WithMACs completes the changed definition of a cluster's VM as Define does that of the node's
// own. A definition that this node cannot parse is returned as it is.
func (n *Node) WithMACs(name string, last, next []byte) ([]byte, error) {
	n.defs.change.Lock()
	defer n.defs.change.Unlock()
	_, was, lastErr := n.defs.imagine(name, last)
	_, is, nextErr := n.defs.imagine(name, next)
	if lastErr != nil || nextErr != nil {
		return next, nil
	}
	t, err := settings.Read(nil)
	if err == nil {
		err = t.Put("vms", name, next)
	}
	if err != nil || !assignMACs(t, []bundle.VM{*was}, []bundle.VM{*is}) {
		return next, err
	}
	return t.Get("vms", name)
}
